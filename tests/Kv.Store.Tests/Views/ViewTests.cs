using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Views;

/// <summary>What stores do while a view opens and while somebody reads it (View law).</summary>
public sealed class ViewTests
{
    private const ulong View = 77;

    [Fact]
    public void WritesBehindAnOpening_WaitForItsConfirmation()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        StoreGroup.Answer first = group.Put(leader, "a", "1");
        group.Settle();

        ViewStepResult opened = Open(group, leader);
        StoreGroup.Answer second = group.Put(leader, "a", "2");
        group.Pass(100);
        Assert.True(second.IsOpen);

        Assert.True(Confirm(group, leader, opened));
        group.Settle();
        Assert.True(second.Revision > opened.Revision && opened.Revision > first.Revision);
        for (ulong store = 1; store <= 3; store++)
        {
            Assert.Equal("1", Assert.Single(Page(group, store, opened).ViewPage.Rows).Value.ToStringUtf8());
        }
    }

    [Fact]
    public void Confirmation_OnceSomethingWasWritten_IsNo()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ViewStepResult opened = Open(group, leader, pauseMs: 50);
        StoreGroup.Answer put = group.Put(leader, "a", "1");
        group.Pass(100);

        Assert.False(put.IsOpen);
        Assert.False(Confirm(group, leader, opened));
    }

    [Fact]
    public void Confirmation_OnceAnotherLeads_IsNeverYes()
    {
        using var group = new StoreGroup(3);
        ulong old = group.AwaitLeader();
        ViewStepResult opened = Open(group, old, pauseMs: 10_000);

        // It stands still, and then does not know that it leads no more.
        group.Isolate(old);
        group[old].Held.Add("raft");
        group.Pass(3_000);
        ulong next = Enumerable.Range(1, 3).Select(static id => (ulong)id).First(id => id != old && group[id].IsLeader);
        StoreGroup.Answer put = group.Put(next, "a", "1");
        group.Pass(100);
        Assert.False(put.IsOpen);

        StoreGroup.Answer asked = AskToConfirm(group, old, opened);
        group[old].Held.Clear();
        group.Settle();
        Assert.NotEqual(true, asked.Response?.View?.Confirmed);
        group.Heal();
        group.Pass(15_000);

        Assert.False(asked.IsOpen);
        Assert.NotEqual(true, asked.Response!.View?.Confirmed);
    }

    [Fact]
    public void WritesBehindAPause_WaitOnlyUntilTheOpeningIsProposed()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Put(leader, "a", "1");
        group.Settle();
        ViewStepResult paused = Pause(group, leader).Response!.View;
        StoreGroup.Answer second = group.Put(leader, "a", "2");
        group.Pass(100);
        Assert.True(second.IsOpen);

        ViewStepResult opened = OpenAfter(group, leader, paused).Response!.View;

        Assert.True(second.Revision > opened.Revision);
        Assert.Equal("1", Assert.Single(Page(group, leader, opened).ViewPage.Rows).Value.ToStringUtf8());
    }

    [Fact]
    public void Pause_IsAnsweredOnlyWhenEarlierWritesAreVisible()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Isolate(leader);
        StoreGroup.Answer put = group.Put(leader, "a", "1");
        group.Settle();

        StoreGroup.Answer pause = Pause(group, leader);
        Assert.True(pause.IsOpen);
        group.Heal();

        Assert.True(group.PassUntil(() => !pause.IsOpen, 1_000));
        Assert.False(put.IsOpen);
        Assert.NotNull(pause.Response!.View);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OpeningAfterAPause_FailsAfterAWrite_ButNotAfterAnotherView(bool isWritten)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ViewStepResult paused = Pause(group, leader, pauseMs: 50).Response!.View;
        if (isWritten)
        {
            group.Put(leader, "a", "1");
        }

        group.Pass(100);
        Open(group, leader, view: View + 1);

        Assert.Equal(isWritten, OpenAfter(group, leader, paused).Response!.Error is not null);
    }

    [Fact]
    public void OpeningAfterAPause_IsNotKeptOutByAWatchThatBeginsMeanwhile()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ViewStepResult paused = Pause(group, leader).Response!.View;
        var poll = new ChangesRequest { EndKey = StoreGroup.KeyOf("b"), Steps = { new RevisionStep() } };
        group.Ask(leader, new Request { Changes = poll, RegionId = 2, Version = 1 });
        group.Pass(100);

        Assert.Equal(paused.Index + 2, OpenAfter(group, leader, paused).Response!.View?.Index);
    }

    [Fact]
    public void ListedKeys_AreReturnedAlone_AndMustLieWithinThePagesBounds()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        Array.ForEach(["a", "b", "c", "z"], key => group.Put(leader, key, "1"));
        group.Pass(100);
        ViewStepResult opened = Open(group, leader);

        Assert.Equal(["a", "c"], List("a", "absent", "c").ViewPage.Rows.Select(row => row.Key.ToStringUtf8()));
        Assert.NotNull(List("a", "z").Error?.InvalidRequest);
        Assert.NotNull(List("c", "a").Error?.InvalidRequest);

        Response List(params string[] keys)
        {
            var asked = new ViewPageRequest { ViewId = View, Index = opened.Index, EndKey = StoreGroup.KeyOf("d") };
            asked.Keys.AddRange(keys.Select(StoreGroup.KeyOf));
            StoreGroup.Answer page = group.Ask(leader, new Request { ViewPage = asked });
            group.Settle();
            return page.Response!;
        }
    }

    [Fact]
    public void SeveralViews_OpenSideBySide()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ViewStepResult first = Open(group, leader);
        ViewStepResult second = Open(group, leader, view: View + 1);
        StoreGroup.Answer put = group.Put(leader, "a", "1");
        group.Settle();

        Assert.True(Confirm(group, leader, first));
        group.Settle();
        Assert.True(put.IsOpen);
        Assert.True(Confirm(group, leader, second, View + 1));
        group.Settle();
        Assert.False(put.IsOpen);
        Assert.Empty(Page(group, leader, first).ViewPage.Rows);
        ViewStepResult third = Open(group, leader);
        Assert.Single(Page(group, leader, third).ViewPage.Rows);
    }

    [Fact]
    public void Page_AtAPeerThatIsBehind_ComesLater()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong follower = (leader % 3) + 1;
        group.Put(leader, "a", "1");
        group.Settle();
        group[follower].Held.Add("apply");

        ViewStepResult opened = Open(group, leader);
        Assert.Equal(RegionError.KindOneofCase.ServerIsBusy, Page(group, follower, opened).Error.KindCase);
        group[follower].Held.Clear();
        group.Pass(500);

        Assert.Single(Page(group, follower, opened).ViewPage.Rows);
    }

    [Fact]
    public void View_IsKeptWhileItsReaderSaysSo()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ViewStepResult opened = Open(group, leader);
        Confirm(group, leader, opened);
        for (int i = 0; i < 4; i++)
        {
            group.Pass(10_000);
            group.Ask(1, new Request { View = new ViewStep { Kind = ViewStepKind.Keep, ViewId = View } }, region: 0);
        }

        Assert.NotNull(Page(group, 1, opened).ViewPage);
        Assert.Equal(RegionError.KindOneofCase.ViewLost, Page(group, 2, opened).Error.KindCase);
        group.Ask(1, new Request { View = new ViewStep { Kind = ViewStepKind.Close, ViewId = View } }, region: 0);
        group.Settle();
        Assert.Equal(RegionError.KindOneofCase.ViewLost, Page(group, 1, opened).Error.KindCase);
    }

    internal static ViewStepResult Open(StoreGroup group, ulong leader, uint pauseMs = 500, ulong view = View)
    {
        StoreGroup.Answer opened = group.Ask(leader, new Request
        {
            View = new ViewStep { Kind = ViewStepKind.Open, ViewId = view, PauseMs = pauseMs },
        });
        group.Settle();
        return opened.Response!.View;
    }

    private static StoreGroup.Answer Pause(StoreGroup group, ulong leader, uint pauseMs = 500) =>
        Step(group, leader, new ViewStep { Kind = ViewStepKind.Pause, PauseMs = pauseMs });

    private static StoreGroup.Answer OpenAfter(StoreGroup group, ulong leader, ViewStepResult paused) =>
        Step(group, leader, new ViewStep { Kind = ViewStepKind.Open, Index = paused.Index, Term = paused.Term });

    private static StoreGroup.Answer Step(StoreGroup group, ulong leader, ViewStep step)
    {
        step.ViewId = View;
        StoreGroup.Answer answer = group.Ask(leader, new Request { View = step });
        group.Settle();
        return answer;
    }

    private static StoreGroup.Answer AskToConfirm(
        StoreGroup group, ulong leader, ViewStepResult opened, ulong view = View) => group.Ask(leader, new Request
        {
            View = new ViewStep
            {
                Kind = ViewStepKind.Confirm,
                ViewId = view,
                Index = opened.Index,
                Term = opened.Term,
            },
        });

    private static bool Confirm(StoreGroup group, ulong leader, ViewStepResult opened, ulong view = View)
    {
        StoreGroup.Answer answer = AskToConfirm(group, leader, opened, view);
        group.Settle();
        return answer.Response!.View.Confirmed;
    }

    internal static Response Page(StoreGroup group, ulong store, ViewStepResult opened, ulong view = View)
    {
        StoreGroup.Answer page = group.Ask(store, new Request
        {
            ViewPage = new ViewPageRequest { ViewId = view, Index = opened.Index },
        });
        group.Settle();
        return page.Response!;
    }
}
