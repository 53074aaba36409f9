using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Networks;

/// <summary>HAProxy or nginx, without health checks. It serves each address from its stores in turn.</summary>
/// <remarks>In HTTP mode, the address of a single store takes gRPC, and that of several takes HTTP/1.1.</remarks>
internal static class Proxy
{
    public static async Task StartAsync(
        string program, bool speaksHttp, Dictionary<string, string[]> routes, TemporaryFolder folder)
    {
        Tools.Require(program);
        string file = folder["proxy.conf"];
        bool isNginx = program == "nginx";
        await File.WriteAllTextAsync(file, isNginx ? Nginx(speaksHttp, routes, folder) : HaProxy(speaksHttp, routes));
        string[] arguments = isNginx ? ["-e", folder["proxy.log"], "-c", file] : ["-q", "-db", "-f", file];
        Process proxy = TestScope.Start(new ProcessStartInfo(program, arguments));

        // The stores may not run yet. nginx then avoids them for 10 s, except on a route with a single store.
        string probed = routes.First(route => route.Value.Length == 1).Key;
        await Wait.UntilAsync(() =>
        {
            Assert.False(proxy.HasExited, $"{program} has rejected its configuration");
            using var client = new TcpClient();
            return Record.Exception(() => client.Connect(IPEndPoint.Parse(probed))) is null;
        });
    }

    private static string HaProxy(bool speaksHttp, Dictionary<string, string[]> routes)
    {
        IEnumerable<string> listeners =
            from route in routes.Index()
            let protocol = speaksHttp && route.Item.Value.Length == 1 ? "proto h2" : ""
            let servers = route.Item.Value.Select((store, number) => $"  server store{number} {store} {protocol}")
            select $"listen route{route.Index}\n  bind {route.Item.Key} {protocol}\n{string.Join('\n', servers)}\n";
        return $"""
            global
              maxconn 2000
            defaults
              mode {(speaksHttp ? "http" : "tcp")}
              balance roundrobin
              timeout connect 5s
              timeout client 60s
              timeout server 60s
            {string.Concat(listeners)}
            """;
    }

    private static string Nginx(bool speaksHttp, Dictionary<string, string[]> routes, TemporaryFolder folder)
    {
        IEnumerable<string> servers = routes.Select((route, index) =>
            $"upstream route{index} {{ {string.Concat(route.Value.Select(store => $"server {store};"))} }}"
            + (speaksHttp, route.Value.Length) switch
            {
                (false, _) => $"server {{ listen {route.Key}; proxy_pass route{index}; }}",
                (_, 1) => $"server {{ listen {route.Key} http2; location / {{ grpc_pass route{index}; }} }}",
                _ => $"server {{ listen {route.Key}; proxy_http_version 1.1; "
                    + $"location / {{ proxy_pass http://route{index}; }} }}",
            });
        string[] modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        string paths = string.Concat(modules.Select(module => $"{module}_temp_path {folder.Path};"));
        return $$"""
            load_module /usr/lib/nginx/modules/ngx_stream_module.so;
            daemon off;
            master_process off;
            pid {{folder["proxy.pid"]}};
            events { worker_connections 2048; }
            {{(speaksHttp ? "http { access_log off; client_max_body_size 0;" + paths : "stream {")}}
            {{string.Join('\n', servers)}}
            }
            """;
    }
}
