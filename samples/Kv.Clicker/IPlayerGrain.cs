namespace Kv.Clicker;

/// <summary>One player, whose key is the user's name.</summary>
public interface IPlayerGrain : IGrainWithStringKey
{
    Task ClickAsync();

    Task<Score> GetScoreAsync();
}
