namespace Kv.Grains;

/// <summary>Writes 256 characters of state with each call.</summary>
public sealed class WriterGrain([PersistentState("note")] IPersistentState<Note> note)
    : Grain, IWriterGrain
{
    public Task WriteAsync()
    {
        note.State = new Note(Random.Shared.GetHexString(256));
        return note.WriteStateAsync();
    }
}
