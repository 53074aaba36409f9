// Owns the keys and values of locks, which all clients share (docs/clients/grpc.md).
using System.Buffers.Text;
using System.Text;
using Kv.Client.Hosting;
using Kv.Protocol;

namespace Kv.Client.Core;

internal static class LockProtocol
{
    /// <summary>Follows the lock's name in the keys of its tickets.</summary>
    public const string QueueStart = "#waiting/";

    /// <summary>Above all hex digits.</summary>
    public const string QueueEnd = QueueStart + "g";

    /// <summary>
    /// When the ticket before its own is gone, a waiter looks back so many numbers from there: the engine has to step
    /// over each deleted ticket. Behind a wider gap it competes with the head of the queue.
    /// </summary>
    private const ulong LookBackMax = 64;

    /// <summary>
    /// A new queue begins at a multiple of this. Callers that all found it empty have begun at different ones, so a
    /// search that reaches such a number has to go on to the first key.
    /// </summary>
    private const ulong FirstNumberStep = 0x1_0000;

    public static ulong DrawMark() => ClientSeed.NextUInt64();

    /// <summary>By the mark, a call recognizes its own write when the response was lost.</summary>
    public static string ValueOf(string owner, ulong mark) => $"{owner}{LockMarks.Start}{mark:x16}";

    /// <summary>The holder's name in the value of a lock.</summary>
    public static string OwnerOf(ReadOnlySpan<byte> value)
    {
        string text = Encoding.UTF8.GetString(value);
        int mark = text.Length - LockMarks.Digits - LockMarks.Start.Length;
        return mark >= 0 && string.CompareOrdinal(text, mark, LockMarks.Start, 0, LockMarks.Start.Length) == 0
            ? text[..mark]
            : text;
    }

    /// <summary>
    /// What follows the lock's name in a new ticket. Callers that arrive together draw lots.
    /// </summary>
    /// <param name="last">The number of the last ticket; 0 = the queue is empty.</param>
    /// <param name="clock">Any number would do for a new queue. The time lies above all deleted tickets.</param>
    /// <param name="lot">Random.</param>
    public static string TicketAfter(ulong last, TimeProvider clock, ulong lot)
    {
        ulong number = last > 0 ? last + 1 : (ulong)clock.GetUtcNow().Ticks / FirstNumberStep * FirstNumberStep;
        return $"{QueueStart}{number:x16}-{(uint)lot:x8}";
    }

    /// <summary>What follows the lock's name in the first key of a search for the ticket before this number.</summary>
    public static string SearchStart(ulong found) =>
        found % FirstNumberStep < LookBackMax ? QueueStart : $"{QueueStart}{found - LookBackMax:x16}";

    /// <summary>The number in a ticket's key; 0 = it has none.</summary>
    public static ulong NumberOf(ReadOnlySpan<byte> ticket, int nameBytes) =>
        !ticket.IsEmpty && Utf8Parser.TryParse(ticket[(nameBytes + QueueStart.Length)..], out ulong number, out _, 'x')
            ? number
            : 0;
}
