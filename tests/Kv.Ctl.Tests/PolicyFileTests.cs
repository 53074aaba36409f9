using Kv.Ctl.Access;

namespace Kv.Ctl.Tests;

public sealed class PolicyFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("", "'a': {'watches': '5'}", "line 3: $.users.a.watches needs an integer")]
    [InlineData("", "'a': {'roles': 'r'}", "line 3: $.users.a.roles needs an array")]
    [InlineData("", "'a': {'roles': [1]}", "line 3: $.users.a.roles[0] needs a string")]
    [InlineData("", "'a': {'rolls': []}", "line 3: $.users.a.rolls is not a known property")]
    [InlineData("", "'a' {}", "line 3: '{' is invalid")]
    [InlineData("'r': {'grants': ['read']}", "", "line 2: $.roles.r.grants[0] needs an object")]
    [InlineData("'r': {'grants': [{'right': 'reed'}]}", "", "$.roles.r.grants[0]: 'reed' is not one of")]
    [InlineData("'r': {'grants': [{'right': 'admin'},\n{'right': 'reed'}]}", "", "$.roles.r.grants[1]: ")]
    [InlineData("'r': {'grants': [{'right': 'read', 'start': 'b', 'end': 'a'}]}", "", "role r has a range")]
    [InlineData("", "'a': {'roles': ['admin',\n'r']}", "user a would have the role 'r'")]
    [InlineData("'r': {'grants': [{'right': 'read', 'start': 'b', 'end': null}]}", "", "[0].end needs a string")]
    [InlineData("'r': {'grants': [{'right': 'read', 'prefix': 'b', 'all': true}]}", "", "needs one of these")]
    [InlineData("'r': {}", "", "line 2: $.roles.r lacks 'grants'")]
    [InlineData("'r': {'grants': null}", "", "line 2: $.roles.r.grants needs an array")]
    [InlineData("", "'A': {},\n'a': null", "$.users.a is null")]
    [InlineData("", "'a': {}, 'a': {}", "line 3: $.users.a is given twice")]
    [InlineData("'admin': {'grants': []}", "", "the role 'admin' exists already")]
    public void Error_NamesItsCauseAndItsPlace(string roles, string users, string expected)
    {
        string message = Assert.Throws<CtlException>(() => EmptyBoundsOf(roles, users)).Message;

        Assert.Contains(expected, message);
        Assert.DoesNotContain("LineNumber", message);
    }

    [Theory]
    [InlineData("'start': 'p'", 0)]
    [InlineData("'end': 'p'", 0)]
    [InlineData("'start': 'p', 'end': ''", 1)]
    [InlineData("'prefix': 'text:'", 1)]
    [InlineData("'all': true", 0)]
    [InlineData("'prefix': 'p'", 0)]
    public void EmptyBound_IsReported(string keys, int count) =>
        Assert.Equal(count, EmptyBoundsOf($"'r': {{'grants': [{{'right': 'write', {keys}}}]}}", "").Count);

    private List<EmptyBoundGrant> EmptyBoundsOf(string roles, string users)
    {
        File.WriteAllText(_file, $"// policy\n{{'roles': {{{roles}}},\n'users': {{{users}}}}}".Replace('\'', '"'));
        var found = new List<EmptyBoundGrant>();
        PolicyFile.Read(_file, found.Add);
        return found;
    }
}
