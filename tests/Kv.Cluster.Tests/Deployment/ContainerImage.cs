namespace Kv.Cluster.Tests.Deployment;

/// <summary>Runs what the container file says, without a container engine.</summary>
internal static class ContainerImage
{
    private static readonly ILookup<string, string> Image = Read("container/Containerfile").Split('\n')
        .Select(line => line.Split(' ', 2)).ToLookup(words => words[0], words => words[^1]);

    public static string EntryPoint => Image["ENTRYPOINT"].Single().Trim('[', '"', ']');

    public static string Read(string name) => File.ReadAllText($"{Programs.RepositoryRoot}/config/{name}");

    public static async Task<Lab> StartAsync(string[] hosts)
    {
        string[] copy = Image["COPY"].Single().Split(' ');
        string files = string.Join(' ', copy[..^1].Select(file => $"artifacts/native/{file}"));
        string volume = Image["VOLUME"].Single();
        Lab lab = await Lab.StartAsync();
        await lab.RunAsync($"""
            PATH=$PWD/artifacts/native:$PATH
            make_base_image {files}
            install -D -t /run/image{copy[^1]} {files}
            {Image["RUN"].Single(line => line.EndsWith(volume, StringComparison.Ordinal)).Replace(" /", " /run/image/")}
            echo '{string.Join('\n', hosts.Select((host, i) => $"10.0.0.{i + 1} {host}"))}' >/run/image/etc/hosts
            echo 'hosts: files' >/run/image/etc/nsswitch.conf
            for n in 1 2 3 4 5; do add_container 10.0.0.$n {volume}; done
            """);
        return lab;
    }

    public static string Run(
        int at, Dictionary<string, string> variables, IEnumerable<string> command, string? root = null)
    {
        root ??= $"10.0.0.{at}";
        string[] words =
        [
            "nsenter", $"--net=/run/netns/10.0.0.{at}", "env", "-i", .. Image["ENV"],
            .. variables.Select(one => $"{one.Key}={one.Value}"),
            "/usr/sbin/chroot", $"--userspec={Image["USER"].Single()}", $"/run/{root}", .. command,
        ];
        return string.Join(' ', words.Select(word => $"'{word.Replace("'", @"'\''")}'"));
    }
}
