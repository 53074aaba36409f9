using Kv.Protocol.V1;

namespace Kv.Client.Admin;

public sealed partial class KvAdmin
{
    /// <summary>
    /// Changes a store's labels, its limit of replica moves, or whether it may lead. Fields that the request omits are
    /// kept; a label with an empty value is removed.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The store after the change.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<ChangeStoreResponse> ChangeStoreAsync(
        ChangeStoreRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.ChangeStore, request, cancellationToken);

    /// <summary>
    /// Removes a store from the cluster permanently. The store must hold no replicas: call
    /// <see cref="DrainStoreAsync"/> first.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The removed store.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<RemoveStoreResponse> RemoveStoreAsync(
        RemoveStoreRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.RemoveStore, request, cancellationToken);

    /// <summary>
    /// Starts spreading the leaders and replicas of a key range evenly; <see cref="OperatorListAsync"/> shows the
    /// moves.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The number of regions that are being spread.</returns>
    /// <exception cref="KvUndeterminedException">No response arrived, and the change may be in progress.</exception>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<ScatterRegionsResponse> ScatterRegionsAsync(
        ScatterRegionsRequest request, CancellationToken cancellationToken = default) =>
        _calls.CallAsync(AdminMethods.ScatterRegions, request, AdminRoute.Once, cancellationToken);

    /// <summary>Lists operators: placement's tasks, each of which changes one region.</summary>
    /// <param name="ended">True for recently finished operators, newest first; false for those in progress.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The operators.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<OperatorListResponse> OperatorListAsync(
        bool ended, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.OperatorList, new OperatorListRequest { Ended = ended }, cancellationToken);

    /// <summary>Starts a change of a region without waiting for it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>
    /// The new operator; <see cref="AddOperatorResponse.Operator"/> is null after a dry run, or if there was nothing to
    /// do.
    /// </returns>
    /// <exception cref="KvUndeterminedException">No response arrived, and the change may be in progress.</exception>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<AddOperatorResponse> AddOperatorAsync(
        AddOperatorRequest request, CancellationToken cancellationToken = default) =>
        _calls.CallAsync(AdminMethods.AddOperator, request, AdminRoute.Once, cancellationToken);

    /// <summary>Cancels an operator. Finished steps are not undone.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The cancelled operator.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<CancelOperatorResponse> CancelOperatorAsync(
        CancelOperatorRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.CancelOperator, request, cancellationToken);

    /// <summary>Lists the schedulers: the parts of placement that repair, balance, split and merge.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The schedulers with their current activity.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<SchedulerListResponse> SchedulerListAsync(CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.SchedulerList, new SchedulerListRequest(), cancellationToken);

    /// <summary>Pauses or resumes a scheduler. Its running operators continue.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The scheduler after the change.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<PauseSchedulerResponse> PauseSchedulerAsync(
        PauseSchedulerRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.PauseScheduler, request, cancellationToken);

    /// <summary>Gets the placement rules for replicas and leaders.</summary>
    /// <param name="check">Whether placement also checks up to 20,000 regions against the rules.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rules, and the result of the check.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<GetRulesResponse> GetRulesAsync(bool check, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.GetRules, new GetRulesRequest { Check = check }, cancellationToken);

    /// <summary>
    /// Replaces all placement rules; include the rules from <see cref="GetRulesAsync"/> that should stay. Placement
    /// then moves replicas to match.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rules after the change.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<SetRulesResponse> SetRulesAsync(
        SetRulesRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.SetRules, request, cancellationToken);

    /// <summary>Records that a backup was verified, for the cluster's status and its alert.</summary>
    /// <param name="request">The backup's cluster and time.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The time of the newest recorded backup.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<RecordBackupResponse> RecordBackupAsync(
        RecordBackupRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.RecordBackup, request, cancellationToken);

    internal ValueTask<RecordArchiveResponse> RecordArchiveAsync(
        RecordArchiveRequest request, CancellationToken cancellationToken) =>
        CallAsync(AdminMethods.RecordArchive, request, cancellationToken);

    /// <summary>Records the progress of this cluster as a standby.</summary>
    internal ValueTask<RecordStandbyResponse> RecordStandbyAsync(
        RecordStandbyRequest request, CancellationToken cancellationToken) =>
        CallAsync(AdminMethods.RecordStandby, request, cancellationToken);

    internal ValueTask<PairResponse> PairAsync(PairRequest request, CancellationToken cancellationToken) =>
        CallAsync(AdminMethods.Pair, request, cancellationToken);

    /// <summary>Gets the placement settings that can be changed while the cluster runs.</summary>
    /// <param name="history">Whether to include past changes, newest first.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The settings.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<ConfigShowResponse> ConfigShowAsync(
        bool history, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.ConfigShow, new ConfigShowRequest { History = history }, cancellationToken);

    /// <summary>
    /// Changes a setting for the whole cluster. An empty value resets the setting to the stores' startup value.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The setting after the change.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<ConfigSetResponse> ConfigSetAsync(
        ConfigSetRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.ConfigSet, request, cancellationToken);

    /// <summary>Explains placement's decisions about a region, a store or a scheduler.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The reasons, the most pressing first.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<ExplainResponse> ExplainAsync(
        ExplainRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.Explain, request, cancellationToken);

    /// <summary>Lists the regions with the most requests.</summary>
    /// <param name="limit">The maximum number of regions; 0 = 20.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The regions, the busiest first.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<HotRegionsResponse> HotRegionsAsync(uint limit, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.HotRegions, new HotRegionsRequest { Limit = limit }, cancellationToken);

    /// <summary>Lists the most requested keys of a region, as its leader sees them.</summary>
    /// <param name="regionId">The region's id.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The keys, the busiest first.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<HotKeysResponse> HotKeysAsync(ulong regionId, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.HotKeys, new HotKeysRequest { RegionId = regionId }, cancellationToken);
}
