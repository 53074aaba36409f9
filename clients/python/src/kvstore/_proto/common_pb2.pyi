from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DENIAL_NONE: Denial
DENIAL_NO_RIGHT: Denial
DENIAL_UNAUTHENTICATED: Denial
DESCRIPTOR: _descriptor.FileDescriptor
PEER_ROLE_DEMOTING_VOTER: PeerRole
PEER_ROLE_INCOMING_VOTER: PeerRole
PEER_ROLE_LEARNER: PeerRole
PEER_ROLE_LEAVING_VOTER: PeerRole
PEER_ROLE_VOTER: PeerRole
SLOWNESS_CAUSE_DISK: SlownessCause
SLOWNESS_CAUSE_DISTANCE: SlownessCause
SLOWNESS_CAUSE_NONE: SlownessCause
WRITE_MODE_KIND_DEMOTED: WriteModeKind
WRITE_MODE_KIND_MAINTENANCE: WriteModeKind
WRITE_MODE_KIND_STANDBY: WriteModeKind
WRITE_MODE_KIND_WRITABLE: WriteModeKind
WRITE_PRESSURE_CAUSE_COMPACTION_DEBT: WritePressureCause
WRITE_PRESSURE_CAUSE_LEVEL0: WritePressureCause
WRITE_PRESSURE_CAUSE_MEMTABLES: WritePressureCause
WRITE_PRESSURE_CAUSE_NONE: WritePressureCause

class DataDamaged(_message.Message):
    __slots__ = ["is_lost", "store_id"]
    IS_LOST_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    is_lost: bool
    store_id: int
    def __init__(self, store_id: _Optional[int] = ..., is_lost: bool = ...) -> None: ...

class DeadlineExceeded(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DiskFull(_message.Message):
    __slots__ = ["free_bytes", "quota_prefix", "store_ids"]
    FREE_BYTES_FIELD_NUMBER: _ClassVar[int]
    QUOTA_PREFIX_FIELD_NUMBER: _ClassVar[int]
    STORE_IDS_FIELD_NUMBER: _ClassVar[int]
    free_bytes: int
    quota_prefix: bytes
    store_ids: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, store_ids: _Optional[_Iterable[int]] = ..., free_bytes: _Optional[int] = ..., quota_prefix: _Optional[bytes] = ...) -> None: ...

class EpochNotMatch(_message.Message):
    __slots__ = ["current_regions"]
    CURRENT_REGIONS_FIELD_NUMBER: _ClassVar[int]
    current_regions: _containers.RepeatedCompositeFieldContainer[RegionRoute]
    def __init__(self, current_regions: _Optional[_Iterable[_Union[RegionRoute, _Mapping]]] = ...) -> None: ...

class FollowerTiming(_message.Message):
    __slots__ = ["nanoseconds", "store_id"]
    NANOSECONDS_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    nanoseconds: int
    store_id: int
    def __init__(self, store_id: _Optional[int] = ..., nanoseconds: _Optional[int] = ...) -> None: ...

class InvalidRequest(_message.Message):
    __slots__ = ["denied", "field", "not_primary", "read_only"]
    DENIED_FIELD_NUMBER: _ClassVar[int]
    FIELD_FIELD_NUMBER: _ClassVar[int]
    NOT_PRIMARY_FIELD_NUMBER: _ClassVar[int]
    READ_ONLY_FIELD_NUMBER: _ClassVar[int]
    denied: Denial
    field: str
    not_primary: bool
    read_only: bool
    def __init__(self, field: _Optional[str] = ..., denied: _Optional[_Union[Denial, str]] = ..., read_only: bool = ..., not_primary: bool = ...) -> None: ...

class KeyHeld(_message.Message):
    __slots__ = ["anchor", "is_late", "key", "transaction"]
    ANCHOR_FIELD_NUMBER: _ClassVar[int]
    IS_LATE_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    anchor: bytes
    is_late: bool
    key: bytes
    transaction: TransactionId
    def __init__(self, key: _Optional[bytes] = ..., transaction: _Optional[_Union[TransactionId, _Mapping]] = ..., anchor: _Optional[bytes] = ..., is_late: bool = ...) -> None: ...

class KeyNotInRegion(_message.Message):
    __slots__ = ["key", "region"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    region: RegionRoute
    def __init__(self, key: _Optional[bytes] = ..., region: _Optional[_Union[RegionRoute, _Mapping]] = ...) -> None: ...

class LogFull(_message.Message):
    __slots__ = ["log_bytes", "log_bytes_max"]
    LOG_BYTES_FIELD_NUMBER: _ClassVar[int]
    LOG_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    log_bytes: int
    log_bytes_max: int
    def __init__(self, log_bytes: _Optional[int] = ..., log_bytes_max: _Optional[int] = ...) -> None: ...

class NeedsIntents(_message.Message):
    __slots__ = ["is_contended"]
    IS_CONTENDED_FIELD_NUMBER: _ClassVar[int]
    is_contended: bool
    def __init__(self, is_contended: bool = ...) -> None: ...

class NotLeader(_message.Message):
    __slots__ = ["leader", "leader_store", "region_id"]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    LEADER_STORE_FIELD_NUMBER: _ClassVar[int]
    REGION_ID_FIELD_NUMBER: _ClassVar[int]
    leader: Peer
    leader_store: StoreInfo
    region_id: int
    def __init__(self, region_id: _Optional[int] = ..., leader: _Optional[_Union[Peer, _Mapping]] = ..., leader_store: _Optional[_Union[StoreInfo, _Mapping]] = ...) -> None: ...

class NotPlacementLeader(_message.Message):
    __slots__ = ["leader_store"]
    LEADER_STORE_FIELD_NUMBER: _ClassVar[int]
    leader_store: StoreInfo
    def __init__(self, leader_store: _Optional[_Union[StoreInfo, _Mapping]] = ...) -> None: ...

class NotReady(_message.Message):
    __slots__ = ["data_damaged"]
    DATA_DAMAGED_FIELD_NUMBER: _ClassVar[int]
    data_damaged: DataDamaged
    def __init__(self, data_damaged: _Optional[_Union[DataDamaged, _Mapping]] = ...) -> None: ...

class Peer(_message.Message):
    __slots__ = ["id", "role", "store_id"]
    ID_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    id: int
    role: PeerRole
    store_id: int
    def __init__(self, id: _Optional[int] = ..., store_id: _Optional[int] = ..., role: _Optional[_Union[PeerRole, str]] = ...) -> None: ...

class Region(_message.Message):
    __slots__ = ["end_key", "epoch", "id", "peers", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    PEERS_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    epoch: RegionEpoch
    id: int
    peers: _containers.RepeatedCompositeFieldContainer[Peer]
    start_key: bytes
    def __init__(self, id: _Optional[int] = ..., start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., epoch: _Optional[_Union[RegionEpoch, _Mapping]] = ..., peers: _Optional[_Iterable[_Union[Peer, _Mapping]]] = ...) -> None: ...

class RegionEpoch(_message.Message):
    __slots__ = ["conf_version", "version"]
    CONF_VERSION_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    conf_version: int
    version: int
    def __init__(self, conf_version: _Optional[int] = ..., version: _Optional[int] = ...) -> None: ...

class RegionError(_message.Message):
    __slots__ = ["deadline_exceeded", "epoch_not_match", "invalid_request", "key_held", "key_not_in_region", "log_full", "maybe_applied", "message", "needs_intents", "not_leader", "not_placement_leader", "not_ready", "region_not_found", "server_is_busy", "stamp_too_old", "undetermined", "view_lost"]
    DEADLINE_EXCEEDED_FIELD_NUMBER: _ClassVar[int]
    EPOCH_NOT_MATCH_FIELD_NUMBER: _ClassVar[int]
    INVALID_REQUEST_FIELD_NUMBER: _ClassVar[int]
    KEY_HELD_FIELD_NUMBER: _ClassVar[int]
    KEY_NOT_IN_REGION_FIELD_NUMBER: _ClassVar[int]
    LOG_FULL_FIELD_NUMBER: _ClassVar[int]
    MAYBE_APPLIED_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    NEEDS_INTENTS_FIELD_NUMBER: _ClassVar[int]
    NOT_LEADER_FIELD_NUMBER: _ClassVar[int]
    NOT_PLACEMENT_LEADER_FIELD_NUMBER: _ClassVar[int]
    NOT_READY_FIELD_NUMBER: _ClassVar[int]
    REGION_NOT_FOUND_FIELD_NUMBER: _ClassVar[int]
    SERVER_IS_BUSY_FIELD_NUMBER: _ClassVar[int]
    STAMP_TOO_OLD_FIELD_NUMBER: _ClassVar[int]
    UNDETERMINED_FIELD_NUMBER: _ClassVar[int]
    VIEW_LOST_FIELD_NUMBER: _ClassVar[int]
    deadline_exceeded: DeadlineExceeded
    epoch_not_match: EpochNotMatch
    invalid_request: InvalidRequest
    key_held: KeyHeld
    key_not_in_region: KeyNotInRegion
    log_full: LogFull
    maybe_applied: bool
    message: str
    needs_intents: NeedsIntents
    not_leader: NotLeader
    not_placement_leader: NotPlacementLeader
    not_ready: NotReady
    region_not_found: RegionNotFound
    server_is_busy: ServerIsBusy
    stamp_too_old: StampTooOld
    undetermined: Undetermined
    view_lost: ViewLost
    def __init__(self, message: _Optional[str] = ..., maybe_applied: bool = ..., not_leader: _Optional[_Union[NotLeader, _Mapping]] = ..., epoch_not_match: _Optional[_Union[EpochNotMatch, _Mapping]] = ..., region_not_found: _Optional[_Union[RegionNotFound, _Mapping]] = ..., key_not_in_region: _Optional[_Union[KeyNotInRegion, _Mapping]] = ..., server_is_busy: _Optional[_Union[ServerIsBusy, _Mapping]] = ..., stamp_too_old: _Optional[_Union[StampTooOld, _Mapping]] = ..., undetermined: _Optional[_Union[Undetermined, _Mapping]] = ..., invalid_request: _Optional[_Union[InvalidRequest, _Mapping]] = ..., log_full: _Optional[_Union[LogFull, _Mapping]] = ..., not_ready: _Optional[_Union[NotReady, _Mapping]] = ..., deadline_exceeded: _Optional[_Union[DeadlineExceeded, _Mapping]] = ..., not_placement_leader: _Optional[_Union[NotPlacementLeader, _Mapping]] = ..., key_held: _Optional[_Union[KeyHeld, _Mapping]] = ..., view_lost: _Optional[_Union[ViewLost, _Mapping]] = ..., needs_intents: _Optional[_Union[NeedsIntents, _Mapping]] = ...) -> None: ...

class RegionNotFound(_message.Message):
    __slots__ = ["region_id"]
    REGION_ID_FIELD_NUMBER: _ClassVar[int]
    region_id: int
    def __init__(self, region_id: _Optional[int] = ...) -> None: ...

class RegionRoute(_message.Message):
    __slots__ = ["leader_peer_id", "region", "stores", "term"]
    LEADER_PEER_ID_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    STORES_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    leader_peer_id: int
    region: Region
    stores: _containers.RepeatedCompositeFieldContainer[StoreInfo]
    term: int
    def __init__(self, region: _Optional[_Union[Region, _Mapping]] = ..., leader_peer_id: _Optional[int] = ..., term: _Optional[int] = ..., stores: _Optional[_Iterable[_Union[StoreInfo, _Mapping]]] = ...) -> None: ...

class RequestTiming(_message.Message):
    __slots__ = ["followers", "stages", "store_id"]
    FOLLOWERS_FIELD_NUMBER: _ClassVar[int]
    STAGES_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    followers: _containers.RepeatedCompositeFieldContainer[FollowerTiming]
    stages: _containers.RepeatedCompositeFieldContainer[StageTiming]
    store_id: int
    def __init__(self, store_id: _Optional[int] = ..., stages: _Optional[_Iterable[_Union[StageTiming, _Mapping]]] = ..., followers: _Optional[_Iterable[_Union[FollowerTiming, _Mapping]]] = ...) -> None: ...

class ServerIsBusy(_message.Message):
    __slots__ = ["disk_full", "reason", "response_bytes", "retry_after_ms", "staged", "user_limit"]
    DISK_FULL_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_BYTES_FIELD_NUMBER: _ClassVar[int]
    RETRY_AFTER_MS_FIELD_NUMBER: _ClassVar[int]
    STAGED_FIELD_NUMBER: _ClassVar[int]
    USER_LIMIT_FIELD_NUMBER: _ClassVar[int]
    disk_full: DiskFull
    reason: str
    response_bytes: int
    retry_after_ms: int
    staged: _containers.RepeatedCompositeFieldContainer[StagedHold]
    user_limit: bool
    def __init__(self, reason: _Optional[str] = ..., retry_after_ms: _Optional[int] = ..., disk_full: _Optional[_Union[DiskFull, _Mapping]] = ..., user_limit: bool = ..., response_bytes: _Optional[int] = ..., staged: _Optional[_Iterable[_Union[StagedHold, _Mapping]]] = ...) -> None: ...

class Site(_message.Message):
    __slots__ = ["mode", "partner_ids"]
    MODE_FIELD_NUMBER: _ClassVar[int]
    PARTNER_IDS_FIELD_NUMBER: _ClassVar[int]
    mode: WriteMode
    partner_ids: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, mode: _Optional[_Union[WriteMode, _Mapping]] = ..., partner_ids: _Optional[_Iterable[int]] = ...) -> None: ...

class Slowness(_message.Message):
    __slots__ = ["cause", "delay_ms", "is_severe", "usual_ms"]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    IS_SEVERE_FIELD_NUMBER: _ClassVar[int]
    USUAL_MS_FIELD_NUMBER: _ClassVar[int]
    cause: SlownessCause
    delay_ms: int
    is_severe: bool
    usual_ms: int
    def __init__(self, cause: _Optional[_Union[SlownessCause, str]] = ..., delay_ms: _Optional[int] = ..., usual_ms: _Optional[int] = ..., is_severe: bool = ...) -> None: ...

class StageTiming(_message.Message):
    __slots__ = ["name", "nanoseconds"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    NANOSECONDS_FIELD_NUMBER: _ClassVar[int]
    name: str
    nanoseconds: int
    def __init__(self, name: _Optional[str] = ..., nanoseconds: _Optional[int] = ...) -> None: ...

class StagedHold(_message.Message):
    __slots__ = ["end_key", "sequence", "stamp", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    sequence: int
    stamp: int
    start_key: bytes
    def __init__(self, sequence: _Optional[int] = ..., stamp: _Optional[int] = ..., start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ...) -> None: ...

class StampTooOld(_message.Message):
    __slots__ = ["floor", "region_time"]
    FLOOR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    floor: int
    region_time: int
    def __init__(self, floor: _Optional[int] = ..., region_time: _Optional[int] = ...) -> None: ...

class StandbyView(_message.Message):
    __slots__ = ["previous_stamp", "stamp", "standby_id"]
    PREVIOUS_STAMP_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    STANDBY_ID_FIELD_NUMBER: _ClassVar[int]
    previous_stamp: int
    stamp: int
    standby_id: int
    def __init__(self, standby_id: _Optional[int] = ..., stamp: _Optional[int] = ..., previous_stamp: _Optional[int] = ...) -> None: ...

class StoreInfo(_message.Message):
    __slots__ = ["client_address", "http_address", "id", "incarnation", "labels", "peer_address", "version"]
    class LabelsEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CLIENT_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    HTTP_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    INCARNATION_FIELD_NUMBER: _ClassVar[int]
    LABELS_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    client_address: str
    http_address: str
    id: int
    incarnation: int
    labels: _containers.ScalarMap[str, str]
    peer_address: str
    version: str
    def __init__(self, id: _Optional[int] = ..., client_address: _Optional[str] = ..., peer_address: _Optional[str] = ..., http_address: _Optional[str] = ..., incarnation: _Optional[int] = ..., version: _Optional[str] = ..., labels: _Optional[_Mapping[str, str]] = ...) -> None: ...

class TransactionId(_message.Message):
    __slots__ = ["sequence", "session", "stamp"]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    sequence: int
    session: bytes
    stamp: int
    def __init__(self, session: _Optional[bytes] = ..., sequence: _Optional[int] = ..., stamp: _Optional[int] = ...) -> None: ...

class Undetermined(_message.Message):
    __slots__ = ["reason"]
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...

class ViewLost(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class WriteIdentity(_message.Message):
    __slots__ = ["is_only_attempt", "is_undivided", "lowest_unacknowledged", "sequence", "session", "stamp"]
    IS_ONLY_ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    IS_UNDIVIDED_FIELD_NUMBER: _ClassVar[int]
    LOWEST_UNACKNOWLEDGED_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    is_only_attempt: bool
    is_undivided: bool
    lowest_unacknowledged: int
    sequence: int
    session: bytes
    stamp: int
    def __init__(self, session: _Optional[bytes] = ..., sequence: _Optional[int] = ..., stamp: _Optional[int] = ..., lowest_unacknowledged: _Optional[int] = ..., is_undivided: bool = ..., is_only_attempt: bool = ...) -> None: ...

class WriteMode(_message.Message):
    __slots__ = ["epoch", "kind", "primary_cluster_id"]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    PRIMARY_CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    epoch: int
    kind: WriteModeKind
    primary_cluster_id: int
    def __init__(self, epoch: _Optional[int] = ..., kind: _Optional[_Union[WriteModeKind, str]] = ..., primary_cluster_id: _Optional[int] = ...) -> None: ...

class WritePressure(_message.Message):
    __slots__ = ["cause", "per_mille"]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    PER_MILLE_FIELD_NUMBER: _ClassVar[int]
    cause: WritePressureCause
    per_mille: int
    def __init__(self, per_mille: _Optional[int] = ..., cause: _Optional[_Union[WritePressureCause, str]] = ...) -> None: ...

class PeerRole(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class WriteModeKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class Denial(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class SlownessCause(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class WritePressureCause(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
