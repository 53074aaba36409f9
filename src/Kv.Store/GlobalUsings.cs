// The folders of this project know each other; what is left out holds names that others use too.
global using Kv.Store.Apply;
global using Kv.Store.Changes;
global using Kv.Store.Compare;
global using Kv.Store.Disk;
global using Kv.Store.Flow;
global using Kv.Store.Lives;
global using Kv.Store.Loop;
global using Kv.Store.Peers;
global using Kv.Store.Reads;
global using Kv.Store.Regions;
global using Kv.Store.Reporting;
global using Kv.Store.Requests;
global using Kv.Store.Sharing;
global using Kv.Store.Snapshots;
global using Kv.Store.Timing;
global using Kv.Store.Views;
global using Kv.Store.Watching;
