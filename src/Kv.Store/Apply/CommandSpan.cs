using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Apply;

/// <summary>The span of a command's keys, pointing into the entry.</summary>
internal ref struct CommandSpan
{
    public ReadOnlySpan<byte> First { get; set; }

    public ReadOnlySpan<byte> Last { get; set; }

    public bool EndsBeforeLast { get; set; }

    /// <summary>Whether all keys lie in the region; if not, the rest is not set.</summary>
    public bool IsInRegion { get; set; }

    /// <summary>Of the mutations that are still to be read.</summary>
    public static CommandSpan Of(CommandReader command, RegionDescriptor descriptor) =>
        command.IsPlain ? OfPlain(command, descriptor) : OfGuarded(command, descriptor);

    private static CommandSpan OfPlain(CommandReader command, RegionDescriptor descriptor)
    {
        CommandSpan span = default;
        bool any = false;
        while (command.TryRead(out _, out ReadOnlySpan<byte> key, out _))
        {
            if (!descriptor.Contains(key))
            {
                return default;
            }

            span.First = !any || key.SequenceCompareTo(span.First) < 0 ? key : span.First;
            span.Last = !any || key.SequenceCompareTo(span.Last) > 0 ? key : span.Last;
            any = true;
        }

        span.IsInRegion = true;
        return span;
    }

    /// <summary>The same for ranges as well: a range ends before its end, unless a key lies there.</summary>
    private static CommandSpan OfGuarded(CommandReader command, RegionDescriptor descriptor)
    {
        CommandSpan span = default;
        bool any = false;
        while (command.TryRead(out CommandMutation mutation))
        {
            bool isRange = !mutation.End.IsEmpty;
            if (!descriptor.Contains(mutation.Key)
                || (isRange && mutation.End.SequenceCompareTo(descriptor.End) > 0))
            {
                return default;
            }

            ReadOnlySpan<byte> last = isRange ? mutation.End : mutation.Key;
            span.First = !any || mutation.Key.SequenceCompareTo(span.First) < 0 ? mutation.Key : span.First;
            int order = any ? last.SequenceCompareTo(span.Last) : 1;
            if (order > 0)
            {
                span.Last = last;
                span.EndsBeforeLast = isRange;
            }
            else if (order == 0)
            {
                span.EndsBeforeLast &= isRange;
            }

            any = true;
        }

        span.IsInRegion = true;
        return span;
    }
}
