namespace Kv.Cluster.Tests.Foreign;

[Sweep]
public sealed class PythonSuiteTests
{
    /// <summary>
    /// The sleeps make asyncio log a slow callback between the suite's lines, as a busy machine does.
    /// </summary>
    private const string Tests = """
        import asyncio, pathlib, time, unittest

        class Tests(unittest.IsolatedAsyncioTestCase):
            def test_1_passes(self):
                pass

            async def test_2_fails(self):
                time.sleep(0.2)
                with self.subTest():
                    self.fail("on purpose")

        """;

    [Fact]
    public async Task Tests_AreReportedOneByOne()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder["test_some.py"], Tests + """
            class Skipped(Tests):
                @classmethod
                def setUpClass(cls):
                    raise unittest.SkipTest("a tool is missing")
            """);

        SuiteResult result = await new PythonSuite(folder.Path, []).RunAsync("test_*.py");

        Assert.Equal(["test_1_passes", "test_2_fails"], result.Ran);
        Assert.Equal(["test_2_fails"], result.Failed);
        Assert.Matches(
            @"(?s)passed test_some.Tests.test_1_passes \([\d.]+ s\).*failed test_some.Tests.test_2_fails",
            TestContext.Current.TestOutputHelper!.Output);
        Assert.Contains("(test_some.Skipped): a tool is missing", TestContext.Current.TestOutputHelper.Output);
    }

    [Fact]
    public async Task Test_ThatHangs_IsPrintedWithItsThreadsAndTasks()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder["test_some.py"], Tests + $"""
                async def test_3_hangs(self):
                    time.sleep(0.2)
                    await asyncio.sleep(0)
                    asyncio.get_running_loop().call_soon(pathlib.Path("{folder["hangs"]}").touch)
                    async for _ in self.inner(): pass

                async def inner(self):
                    yield await asyncio.Event().wait()
            """);
        Task<SuiteResult> run = new PythonSuite(folder.Path, []).RunAsync("test_*.py");
        await await Task.WhenAny(run, Wait.UntilAsync(() => File.Exists(folder["hangs"]) || run.IsCompleted));

        // As the watchdog does.
        TestScope.Current.End(hasFailed: true);

        Assert.Matches(
            @"(?s)on purpose.*started \S+test_3_hangs.*Current thread.*line 15, in test_3_hangs.*line 18, in inner",
            TestContext.Current.TestOutputHelper!.Output);
        Assert.Contains("ended in 'test_3_hangs'", (await Record.ExceptionAsync(() => run))?.Message);
    }
}
