module example.com/kvstore/clients/go

go 1.23
