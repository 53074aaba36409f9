module driver

go 1.23

require example.com/kvstore/clients/go v0.0.0

replace example.com/kvstore/clients/go => ../../../clients/go
