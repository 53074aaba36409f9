from . import common_pb2 as _common_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CHANGE_KIND_DELETE: ChangeKind
CHANGE_KIND_PUT: ChangeKind
CHANGE_KIND_RANGE_DELETED: ChangeKind
CHANGE_KIND_RESET: ChangeKind
CHANGE_KIND_TOUCHED: ChangeKind
DESCRIPTOR: _descriptor.FileDescriptor
MUTATION_KIND_ADD: MutationKind
MUTATION_KIND_APPEND: MutationKind
MUTATION_KIND_CHECK: MutationKind
MUTATION_KIND_CHECK_RANGE: MutationKind
MUTATION_KIND_COMPARE_AND_DELETE: MutationKind
MUTATION_KIND_COMPARE_AND_PUT: MutationKind
MUTATION_KIND_DELETE: MutationKind
MUTATION_KIND_DELETE_RANGE: MutationKind
MUTATION_KIND_GET_AND_PUT: MutationKind
MUTATION_KIND_PUT: MutationKind
MUTATION_KIND_PUT_EXPIRING: MutationKind
MUTATION_KIND_PUT_IF_ABSENT: MutationKind
MUTATION_KIND_PUT_KEEPING_TTL: MutationKind
MUTATION_KIND_PUT_LEASE: MutationKind
MUTATION_KIND_SEQUENCE: MutationKind
MUTATION_KIND_SEQUENCE_RESET: MutationKind
MUTATION_KIND_TOUCH: MutationKind
READ_MODE_LEASE: ReadMode
READ_MODE_READ_INDEX: ReadMode
RESERVATION_ACTION_RELEASE: ReservationAction
RESERVATION_ACTION_RESERVE: ReservationAction
RESERVATION_ACTION_USE: ReservationAction
STEP_KIND_ASK: StepKind
STEP_KIND_CONCLUDE: StepKind
STEP_KIND_DECIDE: StepKind
STEP_KIND_FORGET: StepKind
STEP_KIND_HOLD: StepKind
STEP_KIND_PROBE: StepKind
STEP_KIND_SETTLE: StepKind
VIEW_STEP_KIND_CLOSE: ViewStepKind
VIEW_STEP_KIND_CONFIRM: ViewStepKind
VIEW_STEP_KIND_KEEP: ViewStepKind
VIEW_STEP_KIND_OPEN: ViewStepKind
VIEW_STEP_KIND_PAUSE: ViewStepKind
VIEW_STEP_KIND_PREPARE: ViewStepKind
WRITE_OUTCOME_APPLIED: WriteOutcome
WRITE_OUTCOME_CONDITION_FAILED: WriteOutcome
WRITE_OUTCOME_ERROR: WriteOutcome
WRITE_OUTCOME_NOT_A_NUMBER: WriteOutcome
WRITE_OUTCOME_NUMBER_OVERFLOW: WriteOutcome
WRITE_OUTCOME_SEQUENCE_EXHAUSTED: WriteOutcome
WRITE_OUTCOME_TRANSACTION_ABORTED: WriteOutcome
WRITE_OUTCOME_VALUE_TOO_LARGE: WriteOutcome

class CallFailure(_message.Message):
    __slots__ = ["message", "trailers"]
    class TrailersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    TRAILERS_FIELD_NUMBER: _ClassVar[int]
    message: str
    trailers: _containers.ScalarMap[str, str]
    def __init__(self, message: _Optional[str] = ..., trailers: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["end_key", "key", "kind", "revision", "value"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    key: bytes
    kind: ChangeKind
    revision: int
    value: bytes
    def __init__(self, kind: _Optional[_Union[ChangeKind, str]] = ..., key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ...) -> None: ...

class ChangesRequest(_message.Message):
    __slots__ = ["bytes_max", "end_key", "from_now", "keys_only", "steps", "sync", "touches", "wait_ms"]
    BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    FROM_NOW_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    STEPS_FIELD_NUMBER: _ClassVar[int]
    SYNC_FIELD_NUMBER: _ClassVar[int]
    TOUCHES_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    bytes_max: int
    end_key: bytes
    from_now: bool
    keys_only: bool
    steps: _containers.RepeatedCompositeFieldContainer[RevisionStep]
    sync: bool
    touches: bool
    wait_ms: int
    def __init__(self, steps: _Optional[_Iterable[_Union[RevisionStep, _Mapping]]] = ..., end_key: _Optional[bytes] = ..., wait_ms: _Optional[int] = ..., bytes_max: _Optional[int] = ..., sync: bool = ..., from_now: bool = ..., keys_only: bool = ..., touches: bool = ...) -> None: ...

class ChangesResponse(_message.Message):
    __slots__ = ["changes", "current_revision", "has_touches", "is_folded", "steps"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    CURRENT_REVISION_FIELD_NUMBER: _ClassVar[int]
    HAS_TOUCHES_FIELD_NUMBER: _ClassVar[int]
    IS_FOLDED_FIELD_NUMBER: _ClassVar[int]
    STEPS_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    current_revision: int
    has_touches: bool
    is_folded: bool
    steps: _containers.RepeatedCompositeFieldContainer[RevisionStep]
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., steps: _Optional[_Iterable[_Union[RevisionStep, _Mapping]]] = ..., is_folded: bool = ..., current_revision: _Optional[int] = ..., has_touches: bool = ...) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ["context", "identity", "key"]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    context: RegionContext
    identity: _common_pb2.WriteIdentity
    key: bytes
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., key: _Optional[bytes] = ..., identity: _Optional[_Union[_common_pb2.WriteIdentity, _Mapping]] = ...) -> None: ...

class DemotionGrant(_message.Message):
    __slots__ = ["standby_id", "token"]
    STANDBY_ID_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    standby_id: int
    token: str
    def __init__(self, standby_id: _Optional[int] = ..., token: _Optional[str] = ...) -> None: ...

class Expectation(_message.Message):
    __slots__ = ["absent", "revision", "value"]
    ABSENT_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    absent: bool
    revision: int
    value: bytes
    def __init__(self, absent: bool = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ...) -> None: ...

class GetCommand(_message.Message):
    __slots__ = ["exists_only", "key", "max_staleness_ms", "mode"]
    EXISTS_ONLY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    MAX_STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    exists_only: bool
    key: bytes
    max_staleness_ms: int
    mode: ReadMode
    def __init__(self, key: _Optional[bytes] = ..., mode: _Optional[_Union[ReadMode, str]] = ..., exists_only: bool = ..., max_staleness_ms: _Optional[int] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ["context", "exists_only", "key", "max_staleness_ms", "mode"]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    EXISTS_ONLY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    MAX_STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    context: RegionContext
    exists_only: bool
    key: bytes
    max_staleness_ms: int
    mode: ReadMode
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., key: _Optional[bytes] = ..., mode: _Optional[_Union[ReadMode, str]] = ..., exists_only: bool = ..., max_staleness_ms: _Optional[int] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ["found", "region_error", "region_time", "revision", "ttl_ms", "value"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    found: bool
    region_error: _common_pb2.RegionError
    region_time: int
    revision: int
    ttl_ms: int
    value: bytes
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., found: bool = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ..., region_time: _Optional[int] = ..., ttl_ms: _Optional[int] = ...) -> None: ...

class GetResult(_message.Message):
    __slots__ = ["found", "revision", "ttl_ms", "value"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    found: bool
    revision: int
    ttl_ms: int
    value: bytes
    def __init__(self, found: bool = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ..., ttl_ms: _Optional[int] = ...) -> None: ...

class KeySpan(_message.Message):
    __slots__ = ["end_key", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ...) -> None: ...

class KeyValue(_message.Message):
    __slots__ = ["key", "revision", "ttl_ms", "value"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    revision: int
    ttl_ms: int
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ..., ttl_ms: _Optional[int] = ...) -> None: ...

class KeyWait(_message.Message):
    __slots__ = ["action", "max_ms", "ranges", "reservation", "shared", "waited_ms"]
    ACTION_FIELD_NUMBER: _ClassVar[int]
    MAX_MS_FIELD_NUMBER: _ClassVar[int]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    SHARED_FIELD_NUMBER: _ClassVar[int]
    WAITED_MS_FIELD_NUMBER: _ClassVar[int]
    action: ReservationAction
    max_ms: int
    ranges: _containers.RepeatedCompositeFieldContainer[ReservedRange]
    reservation: int
    shared: _containers.RepeatedScalarFieldContainer[int]
    waited_ms: int
    def __init__(self, max_ms: _Optional[int] = ..., waited_ms: _Optional[int] = ..., reservation: _Optional[int] = ..., action: _Optional[_Union[ReservationAction, str]] = ..., shared: _Optional[_Iterable[int]] = ..., ranges: _Optional[_Iterable[_Union[ReservedRange, _Mapping]]] = ...) -> None: ...

class MultiGetRequest(_message.Message):
    __slots__ = ["context", "exists_only", "keys", "max_staleness_ms", "mode"]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    EXISTS_ONLY_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    MAX_STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    context: RegionContext
    exists_only: bool
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    max_staleness_ms: int
    mode: ReadMode
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., keys: _Optional[_Iterable[bytes]] = ..., mode: _Optional[_Union[ReadMode, str]] = ..., exists_only: bool = ..., max_staleness_ms: _Optional[int] = ...) -> None: ...

class MultiGetResponse(_message.Message):
    __slots__ = ["region_error", "region_time", "results"]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    region_error: _common_pb2.RegionError
    region_time: int
    results: _containers.RepeatedCompositeFieldContainer[GetResult]
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., results: _Optional[_Iterable[_Union[GetResult, _Mapping]]] = ..., region_time: _Optional[int] = ...) -> None: ...

class MultiplexRequest(_message.Message):
    __slots__ = ["calls"]
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[MultiplexedCall]
    def __init__(self, calls: _Optional[_Iterable[_Union[MultiplexedCall, _Mapping]]] = ...) -> None: ...

class MultiplexResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[MultiplexedResult]
    def __init__(self, results: _Optional[_Iterable[_Union[MultiplexedResult, _Mapping]]] = ...) -> None: ...

class MultiplexedCall(_message.Message):
    __slots__ = ["first_sent", "get", "idempotency_key", "write"]
    FIRST_SENT_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    IDEMPOTENCY_KEY_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    first_sent: str
    get: GetRequest
    idempotency_key: str
    write: WriteRequest
    def __init__(self, get: _Optional[_Union[GetRequest, _Mapping]] = ..., write: _Optional[_Union[WriteRequest, _Mapping]] = ..., idempotency_key: _Optional[str] = ..., first_sent: _Optional[str] = ...) -> None: ...

class MultiplexedResult(_message.Message):
    __slots__ = ["failure", "get", "index", "write"]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    failure: CallFailure
    get: GetResponse
    index: int
    write: WriteResponse
    def __init__(self, index: _Optional[int] = ..., get: _Optional[_Union[GetResponse, _Mapping]] = ..., write: _Optional[_Union[WriteResponse, _Mapping]] = ..., failure: _Optional[_Union[CallFailure, _Mapping]] = ...) -> None: ...

class Mutation(_message.Message):
    __slots__ = ["all", "end_key", "expected", "key", "kind", "number", "ttl_ms", "value"]
    ALL_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    EXPECTED_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    all: bool
    end_key: bytes
    expected: Expectation
    key: bytes
    kind: MutationKind
    number: int
    ttl_ms: int
    value: bytes
    def __init__(self, kind: _Optional[_Union[MutationKind, str]] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., expected: _Optional[_Union[Expectation, _Mapping]] = ..., end_key: _Optional[bytes] = ..., number: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., all: bool = ...) -> None: ...

class MutationResult(_message.Message):
    __slots__ = ["failed", "found", "index", "revision", "start", "value", "value_dropped"]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    VALUE_DROPPED_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    failed: bool
    found: bool
    index: int
    revision: int
    start: int
    value: bytes
    value_dropped: bool
    def __init__(self, index: _Optional[int] = ..., failed: bool = ..., found: bool = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ..., value_dropped: bool = ..., start: _Optional[int] = ...) -> None: ...

class PageBound(_message.Message):
    __slots__ = ["bytes", "end_key"]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    bytes: int
    end_key: bytes
    def __init__(self, end_key: _Optional[bytes] = ..., bytes: _Optional[int] = ...) -> None: ...

class PipelineRequest(_message.Message):
    __slots__ = ["reports_progress", "requests", "token"]
    REPORTS_PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REQUESTS_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    reports_progress: bool
    requests: _containers.RepeatedCompositeFieldContainer[Request]
    token: str
    def __init__(self, requests: _Optional[_Iterable[_Union[Request, _Mapping]]] = ..., token: _Optional[str] = ..., reports_progress: bool = ...) -> None: ...

class PipelineResponse(_message.Message):
    __slots__ = ["cluster_id", "limits", "responses"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    LIMITS_FIELD_NUMBER: _ClassVar[int]
    RESPONSES_FIELD_NUMBER: _ClassVar[int]
    cluster_id: int
    limits: StoreLimits
    responses: _containers.RepeatedCompositeFieldContainer[Response]
    def __init__(self, responses: _Optional[_Iterable[_Union[Response, _Mapping]]] = ..., cluster_id: _Optional[int] = ..., limits: _Optional[_Union[StoreLimits, _Mapping]] = ...) -> None: ...

class PutRequest(_message.Message):
    __slots__ = ["context", "identity", "key", "value"]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    context: RegionContext
    identity: _common_pb2.WriteIdentity
    key: bytes
    value: bytes
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., identity: _Optional[_Union[_common_pb2.WriteIdentity, _Mapping]] = ...) -> None: ...

class RegionContext(_message.Message):
    __slots__ = ["cluster_id", "region_id", "version"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    REGION_ID_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    cluster_id: int
    region_id: int
    version: int
    def __init__(self, region_id: _Optional[int] = ..., version: _Optional[int] = ..., cluster_id: _Optional[int] = ...) -> None: ...

class Request(_message.Message):
    __slots__ = ["any_site", "changes", "cluster_id", "for_lost_keys", "from_standby_service", "get", "grant", "id", "multi_get", "opens_lost_keys", "primary_only", "region_id", "response_bytes_max", "routed_for", "routes", "scan", "step", "timeout_ms", "traceparent", "tracestate", "unreachable", "version", "view", "view_page", "wait", "write", "write_mode"]
    ANY_SITE_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    FOR_LOST_KEYS_FIELD_NUMBER: _ClassVar[int]
    FROM_STANDBY_SERVICE_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    GRANT_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    MULTI_GET_FIELD_NUMBER: _ClassVar[int]
    OPENS_LOST_KEYS_FIELD_NUMBER: _ClassVar[int]
    PRIMARY_ONLY_FIELD_NUMBER: _ClassVar[int]
    REGION_ID_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    ROUTED_FOR_FIELD_NUMBER: _ClassVar[int]
    ROUTES_FIELD_NUMBER: _ClassVar[int]
    SCAN_FIELD_NUMBER: _ClassVar[int]
    STEP_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    TRACEPARENT_FIELD_NUMBER: _ClassVar[int]
    TRACESTATE_FIELD_NUMBER: _ClassVar[int]
    UNREACHABLE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    VIEW_FIELD_NUMBER: _ClassVar[int]
    VIEW_PAGE_FIELD_NUMBER: _ClassVar[int]
    WAIT_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    WRITE_MODE_FIELD_NUMBER: _ClassVar[int]
    any_site: bool
    changes: ChangesRequest
    cluster_id: int
    for_lost_keys: bool
    from_standby_service: bool
    get: GetCommand
    grant: DemotionGrant
    id: int
    multi_get: MultiGetRequest
    opens_lost_keys: bool
    primary_only: bool
    region_id: int
    response_bytes_max: int
    routed_for: str
    routes: RoutesRequest
    scan: ScanRequest
    step: TransactionStep
    timeout_ms: int
    traceparent: str
    tracestate: str
    unreachable: UnreachableLeader
    version: int
    view: ViewStep
    view_page: ViewPageRequest
    wait: KeyWait
    write: WriteCommand
    write_mode: _common_pb2.WriteMode
    def __init__(self, id: _Optional[int] = ..., region_id: _Optional[int] = ..., version: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., get: _Optional[_Union[GetCommand, _Mapping]] = ..., write: _Optional[_Union[WriteCommand, _Mapping]] = ..., scan: _Optional[_Union[ScanRequest, _Mapping]] = ..., routes: _Optional[_Union[RoutesRequest, _Mapping]] = ..., multi_get: _Optional[_Union[MultiGetRequest, _Mapping]] = ..., step: _Optional[_Union[TransactionStep, _Mapping]] = ..., view: _Optional[_Union[ViewStep, _Mapping]] = ..., view_page: _Optional[_Union[ViewPageRequest, _Mapping]] = ..., changes: _Optional[_Union[ChangesRequest, _Mapping]] = ..., write_mode: _Optional[_Union[_common_pb2.WriteMode, _Mapping]] = ..., cluster_id: _Optional[int] = ..., unreachable: _Optional[_Union[UnreachableLeader, _Mapping]] = ..., wait: _Optional[_Union[KeyWait, _Mapping]] = ..., traceparent: _Optional[str] = ..., response_bytes_max: _Optional[int] = ..., tracestate: _Optional[str] = ..., from_standby_service: bool = ..., routed_for: _Optional[str] = ..., primary_only: bool = ..., grant: _Optional[_Union[DemotionGrant, _Mapping]] = ..., any_site: bool = ..., for_lost_keys: bool = ..., opens_lost_keys: bool = ...) -> None: ...

class ReservedRange(_message.Message):
    __slots__ = ["end_key", "index"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    index: int
    def __init__(self, index: _Optional[int] = ..., end_key: _Optional[bytes] = ...) -> None: ...

class Response(_message.Message):
    __slots__ = ["allows_staging", "changes", "error", "get", "id", "multi_get", "region_time", "routes", "scan", "timing", "view", "view_page", "waited_ms", "write", "write_mode"]
    ALLOWS_STAGING_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    MULTI_GET_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    ROUTES_FIELD_NUMBER: _ClassVar[int]
    SCAN_FIELD_NUMBER: _ClassVar[int]
    TIMING_FIELD_NUMBER: _ClassVar[int]
    VIEW_FIELD_NUMBER: _ClassVar[int]
    VIEW_PAGE_FIELD_NUMBER: _ClassVar[int]
    WAITED_MS_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    WRITE_MODE_FIELD_NUMBER: _ClassVar[int]
    allows_staging: bool
    changes: ChangesResponse
    error: _common_pb2.RegionError
    get: GetResult
    id: int
    multi_get: MultiGetResponse
    region_time: int
    routes: RoutesResponse
    scan: ScanResponse
    timing: _common_pb2.RequestTiming
    view: ViewStepResult
    view_page: ViewPage
    waited_ms: int
    write: WriteResult
    write_mode: WriteModeResult
    def __init__(self, id: _Optional[int] = ..., region_time: _Optional[int] = ..., error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., get: _Optional[_Union[GetResult, _Mapping]] = ..., write: _Optional[_Union[WriteResult, _Mapping]] = ..., scan: _Optional[_Union[ScanResponse, _Mapping]] = ..., routes: _Optional[_Union[RoutesResponse, _Mapping]] = ..., multi_get: _Optional[_Union[MultiGetResponse, _Mapping]] = ..., view: _Optional[_Union[ViewStepResult, _Mapping]] = ..., view_page: _Optional[_Union[ViewPage, _Mapping]] = ..., changes: _Optional[_Union[ChangesResponse, _Mapping]] = ..., write_mode: _Optional[_Union[WriteModeResult, _Mapping]] = ..., waited_ms: _Optional[int] = ..., timing: _Optional[_Union[_common_pb2.RequestTiming, _Mapping]] = ..., allows_staging: bool = ...) -> None: ...

class RevisionStep(_message.Message):
    __slots__ = ["revision", "start_key"]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    revision: int
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., revision: _Optional[int] = ...) -> None: ...

class RoutesRequest(_message.Message):
    __slots__ = ["end_key", "from_store", "limit", "region_id", "start_key", "stores_only"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    FROM_STORE_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    REGION_ID_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    STORES_ONLY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    from_store: bool
    limit: int
    region_id: int
    start_key: bytes
    stores_only: bool
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., limit: _Optional[int] = ..., stores_only: bool = ..., region_id: _Optional[int] = ..., from_store: bool = ...) -> None: ...

class RoutesResponse(_message.Message):
    __slots__ = ["cluster_id", "from_store", "more", "region_error", "region_time", "routes", "site", "stores"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    FROM_STORE_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    ROUTES_FIELD_NUMBER: _ClassVar[int]
    SITE_FIELD_NUMBER: _ClassVar[int]
    STORES_FIELD_NUMBER: _ClassVar[int]
    cluster_id: int
    from_store: bool
    more: bool
    region_error: _common_pb2.RegionError
    region_time: int
    routes: _containers.RepeatedCompositeFieldContainer[_common_pb2.RegionRoute]
    site: _common_pb2.Site
    stores: _containers.RepeatedCompositeFieldContainer[_common_pb2.StoreInfo]
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., routes: _Optional[_Iterable[_Union[_common_pb2.RegionRoute, _Mapping]]] = ..., stores: _Optional[_Iterable[_Union[_common_pb2.StoreInfo, _Mapping]]] = ..., region_time: _Optional[int] = ..., cluster_id: _Optional[int] = ..., more: bool = ..., from_store: bool = ..., site: _Optional[_Union[_common_pb2.Site, _Mapping]] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ["bytes_max", "context", "delimiter", "end_key", "keys_only", "limit", "mode", "plans_pages", "prefix_bytes", "reverse", "start_key", "transaction"]
    BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    DELIMITER_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    PLANS_PAGES_FIELD_NUMBER: _ClassVar[int]
    PREFIX_BYTES_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    bytes_max: int
    context: RegionContext
    delimiter: bytes
    end_key: bytes
    keys_only: bool
    limit: int
    mode: ReadMode
    plans_pages: bool
    prefix_bytes: int
    reverse: bool
    start_key: bytes
    transaction: _common_pb2.TransactionId
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., reverse: bool = ..., limit: _Optional[int] = ..., keys_only: bool = ..., mode: _Optional[_Union[ReadMode, str]] = ..., bytes_max: _Optional[int] = ..., transaction: _Optional[_Union[_common_pb2.TransactionId, _Mapping]] = ..., plans_pages: bool = ..., delimiter: _Optional[bytes] = ..., prefix_bytes: _Optional[int] = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ["more", "next_key", "page_bounds", "region_error", "region_time", "rows"]
    MORE_FIELD_NUMBER: _ClassVar[int]
    NEXT_KEY_FIELD_NUMBER: _ClassVar[int]
    PAGE_BOUNDS_FIELD_NUMBER: _ClassVar[int]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    more: bool
    next_key: bytes
    page_bounds: _containers.RepeatedCompositeFieldContainer[PageBound]
    region_error: _common_pb2.RegionError
    region_time: int
    rows: _containers.RepeatedCompositeFieldContainer[KeyValue]
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., rows: _Optional[_Iterable[_Union[KeyValue, _Mapping]]] = ..., more: bool = ..., next_key: _Optional[bytes] = ..., region_time: _Optional[int] = ..., page_bounds: _Optional[_Iterable[_Union[PageBound, _Mapping]]] = ...) -> None: ...

class StoreLimits(_message.Message):
    __slots__ = ["batch_bytes_max", "batch_count_max", "key_bytes_max", "multi_get_count_max", "value_bytes_max"]
    BATCH_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    BATCH_COUNT_MAX_FIELD_NUMBER: _ClassVar[int]
    KEY_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    MULTI_GET_COUNT_MAX_FIELD_NUMBER: _ClassVar[int]
    VALUE_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    batch_bytes_max: int
    batch_count_max: int
    key_bytes_max: int
    multi_get_count_max: int
    value_bytes_max: int
    def __init__(self, key_bytes_max: _Optional[int] = ..., value_bytes_max: _Optional[int] = ..., batch_count_max: _Optional[int] = ..., batch_bytes_max: _Optional[int] = ..., multi_get_count_max: _Optional[int] = ...) -> None: ...

class TransactRequest(_message.Message):
    __slots__ = ["mutations"]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    def __init__(self, mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ...) -> None: ...

class TransactResponse(_message.Message):
    __slots__ = ["failed_keys", "outcome", "region_error"]
    FAILED_KEYS_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    failed_keys: _containers.RepeatedScalarFieldContainer[bytes]
    outcome: WriteOutcome
    region_error: _common_pb2.RegionError
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., outcome: _Optional[_Union[WriteOutcome, str]] = ..., failed_keys: _Optional[_Iterable[bytes]] = ...) -> None: ...

class TransactionStep(_message.Message):
    __slots__ = ["committed", "failed_indexes", "failure", "identity", "key", "kind", "mutations", "once", "patience_ms", "spans", "staged", "transaction"]
    COMMITTED_FIELD_NUMBER: _ClassVar[int]
    FAILED_INDEXES_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    ONCE_FIELD_NUMBER: _ClassVar[int]
    PATIENCE_MS_FIELD_NUMBER: _ClassVar[int]
    SPANS_FIELD_NUMBER: _ClassVar[int]
    STAGED_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    committed: bool
    failed_indexes: _containers.RepeatedScalarFieldContainer[int]
    failure: WriteOutcome
    identity: _common_pb2.WriteIdentity
    key: bytes
    kind: StepKind
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    once: _common_pb2.TransactionId
    patience_ms: int
    spans: _containers.RepeatedCompositeFieldContainer[KeySpan]
    staged: _containers.RepeatedCompositeFieldContainer[_common_pb2.StagedHold]
    transaction: _common_pb2.TransactionId
    def __init__(self, kind: _Optional[_Union[StepKind, str]] = ..., identity: _Optional[_Union[_common_pb2.WriteIdentity, _Mapping]] = ..., transaction: _Optional[_Union[_common_pb2.TransactionId, _Mapping]] = ..., key: _Optional[bytes] = ..., mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ..., spans: _Optional[_Iterable[_Union[KeySpan, _Mapping]]] = ..., patience_ms: _Optional[int] = ..., committed: bool = ..., once: _Optional[_Union[_common_pb2.TransactionId, _Mapping]] = ..., failure: _Optional[_Union[WriteOutcome, str]] = ..., failed_indexes: _Optional[_Iterable[int]] = ..., staged: _Optional[_Iterable[_Union[_common_pb2.StagedHold, _Mapping]]] = ...) -> None: ...

class UnreachableLeader(_message.Message):
    __slots__ = ["for_ms", "store_id"]
    FOR_MS_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    for_ms: int
    store_id: int
    def __init__(self, store_id: _Optional[int] = ..., for_ms: _Optional[int] = ...) -> None: ...

class ViewHold(_message.Message):
    __slots__ = ["anchor", "transaction"]
    ANCHOR_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    anchor: bytes
    transaction: _common_pb2.TransactionId
    def __init__(self, transaction: _Optional[_Union[_common_pb2.TransactionId, _Mapping]] = ..., anchor: _Optional[bytes] = ...) -> None: ...

class ViewPage(_message.Message):
    __slots__ = ["next_key", "page_bounds", "rows"]
    NEXT_KEY_FIELD_NUMBER: _ClassVar[int]
    PAGE_BOUNDS_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    next_key: bytes
    page_bounds: _containers.RepeatedCompositeFieldContainer[PageBound]
    rows: _containers.RepeatedCompositeFieldContainer[ViewRow]
    def __init__(self, rows: _Optional[_Iterable[_Union[ViewRow, _Mapping]]] = ..., next_key: _Optional[bytes] = ..., page_bounds: _Optional[_Iterable[_Union[PageBound, _Mapping]]] = ...) -> None: ...

class ViewPageRequest(_message.Message):
    __slots__ = ["bytes_max", "committed", "end_key", "index", "keys", "keys_only", "leases_only", "limit", "plans_pages", "sequences", "start_key", "view_id"]
    BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    COMMITTED_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    LEASES_ONLY_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PLANS_PAGES_FIELD_NUMBER: _ClassVar[int]
    SEQUENCES_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    VIEW_ID_FIELD_NUMBER: _ClassVar[int]
    bytes_max: int
    committed: _containers.RepeatedCompositeFieldContainer[_common_pb2.TransactionId]
    end_key: bytes
    index: int
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    keys_only: bool
    leases_only: bool
    limit: int
    plans_pages: bool
    sequences: bool
    start_key: bytes
    view_id: int
    def __init__(self, view_id: _Optional[int] = ..., index: _Optional[int] = ..., start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., committed: _Optional[_Iterable[_Union[_common_pb2.TransactionId, _Mapping]]] = ..., sequences: bool = ..., keys_only: bool = ..., limit: _Optional[int] = ..., bytes_max: _Optional[int] = ..., keys: _Optional[_Iterable[bytes]] = ..., plans_pages: bool = ..., leases_only: bool = ...) -> None: ...

class ViewRow(_message.Message):
    __slots__ = ["expiry", "found", "key", "lease_end", "lease_ms", "revision", "sequence", "value"]
    EXPIRY_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LEASE_END_FIELD_NUMBER: _ClassVar[int]
    LEASE_MS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expiry: int
    found: bool
    key: bytes
    lease_end: int
    lease_ms: int
    revision: int
    sequence: int
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., found: bool = ..., value: _Optional[bytes] = ..., revision: _Optional[int] = ..., expiry: _Optional[int] = ..., lease_ms: _Optional[int] = ..., sequence: _Optional[int] = ..., lease_end: _Optional[int] = ...) -> None: ...

class ViewStep(_message.Message):
    __slots__ = ["age_seconds", "index", "kind", "pause_ms", "standby", "term", "view_id"]
    AGE_SECONDS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    PAUSE_MS_FIELD_NUMBER: _ClassVar[int]
    STANDBY_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    VIEW_ID_FIELD_NUMBER: _ClassVar[int]
    age_seconds: int
    index: int
    kind: ViewStepKind
    pause_ms: int
    standby: _common_pb2.StandbyView
    term: int
    view_id: int
    def __init__(self, kind: _Optional[_Union[ViewStepKind, str]] = ..., view_id: _Optional[int] = ..., pause_ms: _Optional[int] = ..., age_seconds: _Optional[int] = ..., index: _Optional[int] = ..., term: _Optional[int] = ..., standby: _Optional[_Union[_common_pb2.StandbyView, _Mapping]] = ...) -> None: ...

class ViewStepResult(_message.Message):
    __slots__ = ["accepts_pause", "confirmed", "data_version", "holds", "index", "region", "region_time", "revision", "standby", "term", "verdicts", "write_mode"]
    ACCEPTS_PAUSE_FIELD_NUMBER: _ClassVar[int]
    CONFIRMED_FIELD_NUMBER: _ClassVar[int]
    DATA_VERSION_FIELD_NUMBER: _ClassVar[int]
    HOLDS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    STANDBY_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    VERDICTS_FIELD_NUMBER: _ClassVar[int]
    WRITE_MODE_FIELD_NUMBER: _ClassVar[int]
    accepts_pause: bool
    confirmed: bool
    data_version: bytes
    holds: _containers.RepeatedCompositeFieldContainer[ViewHold]
    index: int
    region: _common_pb2.Region
    region_time: int
    revision: int
    standby: _common_pb2.StandbyView
    term: int
    verdicts: _containers.RepeatedCompositeFieldContainer[_common_pb2.TransactionId]
    write_mode: _common_pb2.WriteMode
    def __init__(self, region: _Optional[_Union[_common_pb2.Region, _Mapping]] = ..., index: _Optional[int] = ..., term: _Optional[int] = ..., revision: _Optional[int] = ..., region_time: _Optional[int] = ..., holds: _Optional[_Iterable[_Union[ViewHold, _Mapping]]] = ..., verdicts: _Optional[_Iterable[_Union[_common_pb2.TransactionId, _Mapping]]] = ..., confirmed: bool = ..., data_version: _Optional[bytes] = ..., accepts_pause: bool = ..., standby: _Optional[_Union[_common_pb2.StandbyView, _Mapping]] = ..., write_mode: _Optional[_Union[_common_pb2.WriteMode, _Mapping]] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["cursor", "end_key", "from_now", "heartbeat_ms", "keys_only", "start_key"]
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    FROM_NOW_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_MS_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    cursor: str
    end_key: bytes
    from_now: bool
    heartbeat_ms: int
    keys_only: bool
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., cursor: _Optional[str] = ..., from_now: bool = ..., keys_only: bool = ..., heartbeat_ms: _Optional[int] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["changes", "cursor", "is_current", "is_folded", "is_heartbeat"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    IS_CURRENT_FIELD_NUMBER: _ClassVar[int]
    IS_FOLDED_FIELD_NUMBER: _ClassVar[int]
    IS_HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    cursor: str
    is_current: bool
    is_folded: bool
    is_heartbeat: bool
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., cursor: _Optional[str] = ..., is_current: bool = ..., is_folded: bool = ..., is_heartbeat: bool = ...) -> None: ...

class WriteCommand(_message.Message):
    __slots__ = ["first_index", "identity", "is_tentative", "mutations"]
    FIRST_INDEX_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    IS_TENTATIVE_FIELD_NUMBER: _ClassVar[int]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    first_index: int
    identity: _common_pb2.WriteIdentity
    is_tentative: bool
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    def __init__(self, identity: _Optional[_Union[_common_pb2.WriteIdentity, _Mapping]] = ..., mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ..., first_index: _Optional[int] = ..., is_tentative: bool = ...) -> None: ...

class WriteModeResult(_message.Message):
    __slots__ = ["has_write_intents", "mode", "region"]
    HAS_WRITE_INTENTS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    has_write_intents: bool
    mode: _common_pb2.WriteMode
    region: _common_pb2.Region
    def __init__(self, region: _Optional[_Union[_common_pb2.Region, _Mapping]] = ..., mode: _Optional[_Union[_common_pb2.WriteMode, _Mapping]] = ..., has_write_intents: bool = ...) -> None: ...

class WriteRequest(_message.Message):
    __slots__ = ["context", "first_index", "identity", "mutations"]
    CONTEXT_FIELD_NUMBER: _ClassVar[int]
    FIRST_INDEX_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    context: RegionContext
    first_index: int
    identity: _common_pb2.WriteIdentity
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    def __init__(self, context: _Optional[_Union[RegionContext, _Mapping]] = ..., mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ..., identity: _Optional[_Union[_common_pb2.WriteIdentity, _Mapping]] = ..., first_index: _Optional[int] = ...) -> None: ...

class WriteResponse(_message.Message):
    __slots__ = ["outcome", "region_error", "region_time", "results", "results_dropped", "revision"]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    REGION_ERROR_FIELD_NUMBER: _ClassVar[int]
    REGION_TIME_FIELD_NUMBER: _ClassVar[int]
    RESULTS_DROPPED_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    outcome: WriteOutcome
    region_error: _common_pb2.RegionError
    region_time: int
    results: _containers.RepeatedCompositeFieldContainer[MutationResult]
    results_dropped: bool
    revision: int
    def __init__(self, region_error: _Optional[_Union[_common_pb2.RegionError, _Mapping]] = ..., revision: _Optional[int] = ..., region_time: _Optional[int] = ..., outcome: _Optional[_Union[WriteOutcome, str]] = ..., results: _Optional[_Iterable[_Union[MutationResult, _Mapping]]] = ..., results_dropped: bool = ...) -> None: ...

class WriteResult(_message.Message):
    __slots__ = ["outcome", "results", "results_dropped", "revision", "spans"]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    RESULTS_DROPPED_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    SPANS_FIELD_NUMBER: _ClassVar[int]
    outcome: WriteOutcome
    results: _containers.RepeatedCompositeFieldContainer[MutationResult]
    results_dropped: bool
    revision: int
    spans: _containers.RepeatedCompositeFieldContainer[KeySpan]
    def __init__(self, revision: _Optional[int] = ..., outcome: _Optional[_Union[WriteOutcome, str]] = ..., results: _Optional[_Iterable[_Union[MutationResult, _Mapping]]] = ..., results_dropped: bool = ..., spans: _Optional[_Iterable[_Union[KeySpan, _Mapping]]] = ...) -> None: ...

class ReadMode(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class MutationKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class WriteOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ReservationAction(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class StepKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ViewStepKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ChangeKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
