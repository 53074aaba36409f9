using System.CommandLine;
using System.CommandLine.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>The id of a store or a region, which a command takes as an argument or as an option.</summary>
internal sealed class IdInput
{
    private readonly Argument<ulong> _argument;
    private readonly Option<ulong> _option;

    /// <summary>Adds both forms to the command.</summary>
    private IdInput(Command command, string name, string description, bool isRequired)
    {
        _option = CommandArguments.IdOption($"--{name}",
            $"The {name}'s id, as an option instead of an argument.", isRequired: false);
        _argument = new Argument<ulong>(name)
        {
            Description = description,
            Arity = ArgumentArity.ZeroOrOne,
            CustomParser = result => Parse(result, isLast: command.Arguments[^1] == result.Argument),
        };
        command.Arguments.Add(_argument);
        command.Options.Add(_option);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_option) is not null && command.Arguments[^1] != _argument)
            {
                // Arguments are parsed after the validators, and the next one's validator needs its token now.
                _ = result.GetResult(_argument)?.GetValueOrDefault<ulong>();
            }

            if (isRequired && !IsGiven(result))
            {
                result.AddError($"name the {name}, as an argument or with --{name}");
            }
        });
    }

    public static IdInput Store(Command command, string description = "The store's id.") =>
        new(command, "store", description, isRequired: true);

    public static IdInput Region(Command command, string description = "The region's id.", bool isRequired = true) =>
        new(command, "region", description, isRequired);

    public bool IsGiven(CommandResult result) =>
        result.GetResult(_option) is not null || result.GetResult(_argument) is { Tokens.Count: > 0 };

    /// <summary>0 = an optional id is not given.</summary>
    public ulong Of(ParseResult parsed) =>
        parsed.GetValue(_option) is > 0 and ulong id ? id : parsed.GetValue(_argument);

    private ulong Parse(ArgumentResult result, bool isLast)
    {
        if (result.Tokens.Count == 0)
        {
            return 0;
        }

        if (result.GetResult(_option) is null)
        {
            return CommandArguments.Parse(result, CommandArguments.ParseId);
        }

        if (isLast)
        {
            result.AddError($"the {_argument.Name} is given twice: as '{result.Tokens[0]}' and with {_option.Name}");
        }
        else
        {
            // The token belongs to the next argument.
            result.OnlyTake(0);
        }

        return 0;
    }
}
