using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>The key ring: one key for each XML element, which is written once and never replaced.</summary>
internal sealed class KeyRingRepository(IKvClient client, string prefix) : IDeletableXmlRepository
{
    public IKvClient Client => client;

    public string Prefix => prefix;

    public IReadOnlyCollection<XElement> GetAllElements() => [.. Wait(ReadAsync).Select(static row => row.Element)];

    public void StoreElement(XElement element, string friendlyName)
    {
        string xml = element.ToString(SaveOptions.DisableFormatting);
        Wait(async () =>
        {
            string key = prefix + friendlyName;
            while (!(await client.PutIfAbsentAsync(key, xml).ConfigureAwait(false)).Applied)
            {
                key = $"{prefix}{friendlyName}-{Guid.NewGuid():N}";
            }

            return key;
        });
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        List<StoredElement> rows = Wait(ReadAsync);
        chooseElements(rows);

        // In this order, a revocation outlasts the keys that it revokes, also if a delete fails.
        foreach (StoredElement row in rows.Where(static row => row.DeletionOrder is not null)
            .OrderBy(static row => row.DeletionOrder))
        {
            Wait(() => client.DeleteAsync(row.Key).AsTask());
        }

        return true;
    }

#pragma warning disable VSTHRD002 // The interface is synchronous. On the pool, nothing waits for the caller's thread.
    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private async Task<List<StoredElement>> ReadAsync()
    {
        List<StoredElement> rows = [];
        await foreach (KeyValueEntry row in client.ScanPrefixAsync(prefix).ConfigureAwait(false))
        {
            try
            {
                using var text = new MemoryStream(row.Value.ToArray());
                using var reader = XmlReader.Create(text);
                rows.Add(new StoredElement(row.Key, XElement.Load(reader)));
            }
            catch (XmlException e)
            {
                // Skipping it could skip a revocation.
                throw new InvalidDataException(
                    $"the key {row.KeyText} is below the prefix of the Data Protection key ring, but its value is not "
                        + $"XML: {e.Message}",
                    e);
            }
        }

        return rows;
    }

    private sealed record StoredElement(ReadOnlyMemory<byte> Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }
}
