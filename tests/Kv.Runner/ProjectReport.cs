// Owns the results of one run of a project, from the events of xUnit's option -automated. Failures and skips are
// printed at once. The log gets each test's start, output, result and time.
using System.Text.Json;

namespace Kv.Runner;

internal sealed class ProjectReport(Journal journal, TextWriter log, bool printsEachTest)
{
    private const string CaseId = "TestCaseUniqueID";
    private const string TestId = "TestUniqueID";

    private readonly Dictionary<string, (string Name, string CaseId)> _running = [];
    private readonly List<JsonElement> _finishedCases = [];

    public Counts Counts { get; private set; }

    /// <summary>Whether the program has reported the end of all its tests.</summary>
    public bool IsComplete { get; private set; }

    public void Read(string line)
    {
        if (Parse(line) is not { } message)
        {
            log.WriteLine(line);
            return;
        }

        switch (Text(message, "$type"))
        {
            case "test-starting":
                _running[Text(message, TestId)] = (Text(message, "TestDisplayName"), Text(message, CaseId));
                log.WriteLine($"started {NameOf(message)}");
                break;
            case "test-passed":
                Counts += new Counts(Passed: 1);
                Write(Result("passed", message), printsEachTest);
                log.Write(Indent(Text(message, "Output")));
                break;
            case "test-skipped":
                Counts += new Counts(Skipped: 1);
                Write(Result("skipped", message) + Indent(Text(message, "Reason")), prints: true);
                break;
            case "test-failed":
                Fail(Result("FAILED", message) + Errors(message) + Indent(Text(message, "Output")));
                journal.Add(Text(message, CaseId), hasFailed: true);
                break;
            case "test-finished":
                _running.Remove(Text(message, TestId));
                break;
            case "test-case-finished":
                _finishedCases.Add(message);
                journal.Add(Text(message, CaseId), hasFailed: Text(message, "TestsFailed") != "0");
                break;
            case "test-assembly-finished":
                IsComplete = true;
                break;
            case var type when type == "error" || type.EndsWith("-cleanup-failure", StringComparison.Ordinal):
                FailOutsideATest(type, message);
                break;
        }
    }

    /// <summary>The program has crashed or hung. The tests that were running are the ones to repeat.</summary>
    public void Abort(string reason, string errors)
    {
        string running = string.Join('\n', _running.Values.Select(test => $"still running: {test.Name}"));
        Fail($"FAILED {reason}\n{Indent(running)}{Indent(errors)}");
        foreach ((_, string caseId) in _running.Values)
        {
            journal.Add(caseId, hasFailed: true);
        }
    }

    /// <summary>Tests and native libraries may print to the same stream, also without ending their line.</summary>
    private static JsonElement? Parse(string line)
    {
        int start = line.IndexOf("{\"$type\":", StringComparison.Ordinal);
        try
        {
            return start < 0 ? null : JsonElement.Parse(line.AsSpan(start));
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string Text(JsonElement message, string name) =>
        message.TryGetProperty(name, out JsonElement value) ? value.ToString() : "";

    private static string Indent(string text) =>
        text.Length == 0 ? "" : $"    {text.TrimEnd().ReplaceLineEndings("\n    ")}\n";

    private static string Errors(JsonElement message)
    {
        string text = "";
        JsonElement types = message.GetProperty("ExceptionTypes");
        for (int i = 0; i < types.GetArrayLength(); i++)
        {
            IEnumerable<string> frames = $"{message.GetProperty("StackTraces")[i]}".Split('\n')
                .Where(frame => !frame.Contains(" at Xunit.", StringComparison.Ordinal));
            text += Indent($"{types[i]}: {message.GetProperty("Messages")[i]}\n{string.Join('\n', frames)}");
        }

        return text;
    }

    /// <summary>If a class's fixture has failed, its tests are to be repeated; otherwise all that ran.</summary>
    private void FailOutsideATest(string type, JsonElement message)
    {
        const string ClassId = "TestClassUniqueID";
        Fail($"FAILED outside a test: {type}\n{Errors(message)}");
        string classId = Text(message, ClassId);
        foreach (JsonElement one in _finishedCases.Where(one => classId.Length == 0 || Text(one, ClassId) == classId))
        {
            journal.Add(Text(one, CaseId), hasFailed: true);
        }
    }

    private string NameOf(JsonElement message) => _running.GetValueOrDefault(Text(message, TestId)).Name;

    private string Result(string result, JsonElement message) =>
        $"{result} {NameOf(message)} ({message.GetProperty("ExecutionTime").GetDouble():F1} s)\n";

    private void Fail(string text)
    {
        Counts += new Counts(Failed: 1);
        Write(text, prints: true);
    }

    private void Write(string text, bool prints)
    {
        log.Write(text);
        if (prints)
        {
            Console.Write(text);
        }
    }
}
