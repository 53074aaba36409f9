using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Networks;

/// <summary>HAProxy or nginx, without health checks. It serves each address from its stores in turn.</summary>
internal static class Proxy
{
    public static async Task StartAsync(
        string program, bool speaksGrpc, Dictionary<string, string[]> routes, TemporaryFolder folder)
    {
        Tools.Require(program);
        string file = folder["proxy.conf"];
        bool isNginx = program == "nginx";
        await File.WriteAllTextAsync(file, isNginx ? Nginx(speaksGrpc, routes, folder) : HaProxy(speaksGrpc, routes));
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

    private static string HaProxy(bool speaksGrpc, Dictionary<string, string[]> routes)
    {
        string protocol = speaksGrpc ? "proto h2" : "";
        IEnumerable<string> listeners = routes.Select((route, index) => $"""
            listen route{index}
              bind {route.Key} {protocol}
            {string.Join('\n', route.Value.Select((store, number) => $"  server store{number} {store} {protocol}"))}

            """);
        return $"""
            global
              maxconn 500
            defaults
              mode {(speaksGrpc ? "http" : "tcp")}
              balance roundrobin
              timeout connect 5s
              timeout client 60s
              timeout server 60s
            {string.Concat(listeners)}
            """;
    }

    private static string Nginx(bool speaksGrpc, Dictionary<string, string[]> routes, TemporaryFolder folder)
    {
        IEnumerable<string> servers = routes.Select((route, index) =>
            $"upstream route{index} {{ {string.Concat(route.Value.Select(store => $"server {store};"))} }}"
            + (speaksGrpc
                ? $"server {{ listen {route.Key} http2; location / {{ grpc_pass route{index}; }} }}"
                : $"server {{ listen {route.Key}; proxy_pass route{index}; }}"));
        string[] modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        string paths = string.Concat(modules.Select(module => $"{module}_temp_path {folder.Path};"));
        return $$"""
            load_module /usr/lib/nginx/modules/ngx_stream_module.so;
            daemon off;
            master_process off;
            pid {{folder["proxy.pid"]}};
            events { worker_connections 2048; }
            {{(speaksGrpc ? "http { access_log off; client_max_body_size 0;" + paths : "stream {")}}
            {{string.Join('\n', servers)}}
            }
            """;
    }
}
