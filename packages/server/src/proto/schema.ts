// The methods and messages of etcd's API. The codec and its types, the JSON gateway and gRPC reflection are all derived
// from these tables. `npm run reference` compares them with etcd's .proto files.
//
// A field is written as `name: [number, type]`. `[]` after the type makes the field repeated. A third element names the
// oneof that the field belongs to. Fields are listed in the order of their numbers, and keep etcd's spelling, which
// mixes snake_case and camelCase. Names without a package belong to `etcdserverpb`.

/**
 * The scalar types of this schema, each with its protobuf type. 64-bit integers are numbers in TypeScript, except for
 * IDs, which need all their bits and are bigints.
 */
export const scalars = {
  bool: 'bool',
  bytes: 'bytes',
  string: 'string',
  int32: 'int32',
  uint32: 'uint32',
  int64: 'int64',
  uint64: 'uint64',
  /** The id of a member or a cluster. */
  id: 'uint64',
  leaseId: 'int64',
  /** A fraction, sent in thousandths. */
  thousandths: 'uint64',
} as const

/** In TypeScript, a field has its name in lowerCamelCase, unless it is listed here. */
export const renamedFields = {
  ID: 'id',
  TTL: 'ttl',
  peerURLs: 'peerUrls',
  clientURLs: 'clientUrls',
  memberID: 'member',
  targetID: 'target',
  permType: 'type',
} as const

/**
 * Fields from this number on are Synod's own. etcd's clients skip them, and the gateway and reflection leave them out.
 */
export const firstOwnField = 1000

/** The request and the response of each method. `stream` marks a side that may send any number of messages. */
export const methods = {
  '/etcdserverpb.KV/Range': ['RangeRequest', 'RangeResponse'],
  '/etcdserverpb.KV/RangeStream': ['RangeRequest', 'stream RangeStreamResponse'],
  '/etcdserverpb.KV/Put': ['PutRequest', 'PutResponse'],
  '/etcdserverpb.KV/DeleteRange': ['DeleteRangeRequest', 'DeleteRangeResponse'],
  '/etcdserverpb.KV/Txn': ['TxnRequest', 'TxnResponse'],
  '/etcdserverpb.KV/Compact': ['CompactionRequest', 'CompactionResponse'],
  '/etcdserverpb.Watch/Watch': ['stream WatchRequest', 'stream WatchResponse'],
  '/etcdserverpb.Lease/LeaseGrant': ['LeaseGrantRequest', 'LeaseGrantResponse'],
  '/etcdserverpb.Lease/LeaseRevoke': ['LeaseRevokeRequest', 'LeaseRevokeResponse'],
  '/etcdserverpb.Lease/LeaseKeepAlive': ['stream LeaseKeepAliveRequest', 'stream LeaseKeepAliveResponse'],
  '/etcdserverpb.Lease/LeaseTimeToLive': ['LeaseTimeToLiveRequest', 'LeaseTimeToLiveResponse'],
  '/etcdserverpb.Lease/LeaseLeases': ['LeaseLeasesRequest', 'LeaseLeasesResponse'],
  '/etcdserverpb.Cluster/MemberAdd': ['MemberAddRequest', 'MemberAddResponse'],
  '/etcdserverpb.Cluster/MemberRemove': ['MemberRemoveRequest', 'MemberRemoveResponse'],
  '/etcdserverpb.Cluster/MemberUpdate': ['MemberUpdateRequest', 'MemberUpdateResponse'],
  '/etcdserverpb.Cluster/MemberList': ['MemberListRequest', 'MemberListResponse'],
  '/etcdserverpb.Cluster/MemberPromote': ['MemberPromoteRequest', 'MemberPromoteResponse'],
  '/etcdserverpb.Maintenance/Alarm': ['AlarmRequest', 'AlarmResponse'],
  '/etcdserverpb.Maintenance/Status': ['StatusRequest', 'StatusResponse'],
  '/etcdserverpb.Maintenance/Defragment': ['DefragmentRequest', 'DefragmentResponse'],
  '/etcdserverpb.Maintenance/Hash': ['HashRequest', 'HashResponse'],
  '/etcdserverpb.Maintenance/HashKV': ['HashKVRequest', 'HashKVResponse'],
  '/etcdserverpb.Maintenance/Snapshot': ['SnapshotRequest', 'stream SnapshotResponse'],
  '/etcdserverpb.Maintenance/MoveLeader': ['MoveLeaderRequest', 'MoveLeaderResponse'],
  '/etcdserverpb.Maintenance/Downgrade': ['DowngradeRequest', 'DowngradeResponse'],
  // Load is Synod's own. etcd does not have it.
  '/etcdserverpb.Maintenance/Load': ['LoadRequest', 'LoadResponse'],
  '/etcdserverpb.Auth/AuthEnable': ['AuthEnableRequest', 'AuthEnableResponse'],
  '/etcdserverpb.Auth/AuthDisable': ['AuthDisableRequest', 'AuthDisableResponse'],
  '/etcdserverpb.Auth/AuthStatus': ['AuthStatusRequest', 'AuthStatusResponse'],
  '/etcdserverpb.Auth/Authenticate': ['AuthenticateRequest', 'AuthenticateResponse'],
  '/etcdserverpb.Auth/UserAdd': ['AuthUserAddRequest', 'AuthUserAddResponse'],
  '/etcdserverpb.Auth/UserGet': ['AuthUserGetRequest', 'AuthUserGetResponse'],
  '/etcdserverpb.Auth/UserList': ['AuthUserListRequest', 'AuthUserListResponse'],
  '/etcdserverpb.Auth/UserDelete': ['AuthUserDeleteRequest', 'AuthUserDeleteResponse'],
  '/etcdserverpb.Auth/UserChangePassword': ['AuthUserChangePasswordRequest', 'AuthUserChangePasswordResponse'],
  '/etcdserverpb.Auth/UserGrantRole': ['AuthUserGrantRoleRequest', 'AuthUserGrantRoleResponse'],
  '/etcdserverpb.Auth/UserRevokeRole': ['AuthUserRevokeRoleRequest', 'AuthUserRevokeRoleResponse'],
  '/etcdserverpb.Auth/RoleAdd': ['AuthRoleAddRequest', 'AuthRoleAddResponse'],
  '/etcdserverpb.Auth/RoleGet': ['AuthRoleGetRequest', 'AuthRoleGetResponse'],
  '/etcdserverpb.Auth/RoleList': ['AuthRoleListRequest', 'AuthRoleListResponse'],
  '/etcdserverpb.Auth/RoleDelete': ['AuthRoleDeleteRequest', 'AuthRoleDeleteResponse'],
  '/etcdserverpb.Auth/RoleGrantPermission': ['AuthRoleGrantPermissionRequest', 'AuthRoleGrantPermissionResponse'],
  '/etcdserverpb.Auth/RoleRevokePermission': ['AuthRoleRevokePermissionRequest', 'AuthRoleRevokePermissionResponse'],
  '/v3lockpb.Lock/Lock': ['v3lockpb.LockRequest', 'v3lockpb.LockResponse'],
  '/v3lockpb.Lock/Unlock': ['v3lockpb.UnlockRequest', 'v3lockpb.UnlockResponse'],
  '/v3electionpb.Election/Campaign': ['v3electionpb.CampaignRequest', 'v3electionpb.CampaignResponse'],
  '/v3electionpb.Election/Proclaim': ['v3electionpb.ProclaimRequest', 'v3electionpb.ProclaimResponse'],
  '/v3electionpb.Election/Leader': ['v3electionpb.LeaderRequest', 'v3electionpb.LeaderResponse'],
  '/v3electionpb.Election/Observe': ['v3electionpb.LeaderRequest', 'stream v3electionpb.LeaderResponse'],
  '/v3electionpb.Election/Resign': ['v3electionpb.ResignRequest', 'v3electionpb.ResignResponse'],
  '/grpc.health.v1.Health/Check': ['grpc.health.v1.HealthCheckRequest', 'grpc.health.v1.HealthCheckResponse'],
  '/grpc.health.v1.Health/List': ['grpc.health.v1.HealthListRequest', 'grpc.health.v1.HealthListResponse'],
  '/grpc.health.v1.Health/Watch': ['grpc.health.v1.HealthCheckRequest', 'stream grpc.health.v1.HealthCheckResponse'],
  '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo': [
    'stream grpc.reflection.v1.ServerReflectionRequest',
    'stream grpc.reflection.v1.ServerReflectionResponse',
  ],
  '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo': [
    'stream grpc.reflection.v1alpha.ServerReflectionRequest',
    'stream grpc.reflection.v1alpha.ServerReflectionResponse',
  ],
} as const

export const enums = {
  'RangeRequest.SortOrder': { NONE: 0, ASCEND: 1, DESCEND: 2 },
  'RangeRequest.SortTarget': { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 },
  'Compare.CompareResult': { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3 },
  'Compare.CompareTarget': { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3, LEASE: 4 },
  'WatchCreateRequest.FilterType': { NOPUT: 0, NODELETE: 1 },
  'mvccpb.Event.EventType': { PUT: 0, DELETE: 1 },
  'AlarmRequest.AlarmAction': { GET: 0, ACTIVATE: 1, DEACTIVATE: 2 },
  AlarmType: { NONE: 0, NOSPACE: 1, CORRUPT: 2 },
  'DowngradeRequest.DowngradeAction': { VALIDATE: 0, ENABLE: 1, CANCEL: 2 },
  'authpb.Permission.Type': { READ: 0, WRITE: 1, READWRITE: 2 },
  'grpc.health.v1.HealthCheckResponse.ServingStatus': { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 },
} as const

export const messages = {
  // KV
  RangeRequest: {
    key: [1, 'bytes'],
    range_end: [2, 'bytes'],
    limit: [3, 'int64'],
    revision: [4, 'int64'],
    sort_order: [5, 'RangeRequest.SortOrder'],
    sort_target: [6, 'RangeRequest.SortTarget'],
    serializable: [7, 'bool'],
    keys_only: [8, 'bool'],
    count_only: [9, 'bool'],
    min_mod_revision: [10, 'int64'],
    max_mod_revision: [11, 'int64'],
    min_create_revision: [12, 'int64'],
    max_create_revision: [13, 'int64'],
  },
  RangeResponse: {
    header: [1, 'ResponseHeader'],
    kvs: [2, 'mvccpb.KeyValue[]'],
    more: [3, 'bool'],
    count: [4, 'int64'],
  },
  ResponseHeader: { cluster_id: [1, 'id'], member_id: [2, 'id'], revision: [3, 'int64'], raft_term: [4, 'uint64'] },
  'mvccpb.KeyValue': {
    key: [1, 'bytes'],
    create_revision: [2, 'int64'],
    mod_revision: [3, 'int64'],
    version: [4, 'int64'],
    value: [5, 'bytes'],
    lease: [6, 'leaseId'],
  },
  RangeStreamResponse: { range_response: [1, 'RangeResponse'] },
  PutRequest: {
    key: [1, 'bytes'],
    value: [2, 'bytes'],
    lease: [3, 'leaseId'],
    prev_kv: [4, 'bool'],
    ignore_value: [5, 'bool'],
    ignore_lease: [6, 'bool'],
  },
  PutResponse: { header: [1, 'ResponseHeader'], prev_kv: [2, 'mvccpb.KeyValue'] },
  DeleteRangeRequest: { key: [1, 'bytes'], range_end: [2, 'bytes'], prev_kv: [3, 'bool'] },
  DeleteRangeResponse: { header: [1, 'ResponseHeader'], deleted: [2, 'int64'], prev_kvs: [3, 'mvccpb.KeyValue[]'] },
  TxnRequest: { compare: [1, 'Compare[]'], success: [2, 'RequestOp[]'], failure: [3, 'RequestOp[]'] },
  Compare: {
    result: [1, 'Compare.CompareResult'],
    target: [2, 'Compare.CompareTarget'],
    key: [3, 'bytes'],
    version: [4, 'int64', 'target_union'],
    create_revision: [5, 'int64', 'target_union'],
    mod_revision: [6, 'int64', 'target_union'],
    value: [7, 'bytes', 'target_union'],
    lease: [8, 'leaseId', 'target_union'],
    range_end: [64, 'bytes'],
  },
  RequestOp: {
    request_range: [1, 'RangeRequest', 'request'],
    request_put: [2, 'PutRequest', 'request'],
    request_delete_range: [3, 'DeleteRangeRequest', 'request'],
    request_txn: [4, 'TxnRequest', 'request'],
  },
  TxnResponse: { header: [1, 'ResponseHeader'], succeeded: [2, 'bool'], responses: [3, 'ResponseOp[]'] },
  ResponseOp: {
    response_range: [1, 'RangeResponse', 'response'],
    response_put: [2, 'PutResponse', 'response'],
    response_delete_range: [3, 'DeleteRangeResponse', 'response'],
    response_txn: [4, 'TxnResponse', 'response'],
  },
  CompactionRequest: { revision: [1, 'int64'], physical: [2, 'bool'] },
  CompactionResponse: { header: [1, 'ResponseHeader'] },

  // Watch
  WatchRequest: {
    create_request: [1, 'WatchCreateRequest', 'request_union'],
    cancel_request: [2, 'WatchCancelRequest', 'request_union'],
    progress_request: [3, 'WatchProgressRequest', 'request_union'],
  },
  WatchCreateRequest: {
    key: [1, 'bytes'],
    range_end: [2, 'bytes'],
    start_revision: [3, 'int64'],
    progress_notify: [4, 'bool'],
    filters: [5, 'WatchCreateRequest.FilterType[]'],
    prev_kv: [6, 'bool'],
    watch_id: [7, 'int64'],
    fragment: [8, 'bool'],
  },
  WatchCancelRequest: { watch_id: [1, 'int64'] },
  WatchProgressRequest: {},
  WatchResponse: {
    header: [1, 'ResponseHeader'],
    watch_id: [2, 'int64'],
    created: [3, 'bool'],
    canceled: [4, 'bool'],
    compact_revision: [5, 'int64'],
    cancel_reason: [6, 'string'],
    fragment: [7, 'bool'],
    events: [11, 'mvccpb.Event[]'],
  },
  'mvccpb.Event': { type: [1, 'mvccpb.Event.EventType'], kv: [2, 'mvccpb.KeyValue'], prev_kv: [3, 'mvccpb.KeyValue'] },

  // Lease
  /** With an id of 0, the server chooses one. */
  LeaseGrantRequest: { TTL: [1, 'int64'], ID: [2, 'leaseId'] },
  LeaseGrantResponse: { header: [1, 'ResponseHeader'], ID: [2, 'leaseId'], TTL: [3, 'int64'], error: [4, 'string'] },
  LeaseRevokeRequest: { ID: [1, 'leaseId'] },
  LeaseRevokeResponse: { header: [1, 'ResponseHeader'] },
  LeaseKeepAliveRequest: { ID: [1, 'leaseId'] },
  LeaseKeepAliveResponse: { header: [1, 'ResponseHeader'], ID: [2, 'leaseId'], TTL: [3, 'int64'] },
  LeaseTimeToLiveRequest: { ID: [1, 'leaseId'], keys: [2, 'bool'] },
  LeaseTimeToLiveResponse: {
    header: [1, 'ResponseHeader'],
    ID: [2, 'leaseId'],
    TTL: [3, 'int64'],
    grantedTTL: [4, 'int64'],
    keys: [5, 'bytes[]'],
  },
  LeaseLeasesRequest: {},
  LeaseLeasesResponse: { header: [1, 'ResponseHeader'], leases: [2, 'LeaseStatus[]'] },
  LeaseStatus: { ID: [1, 'leaseId'] },

  // Cluster
  MemberAddRequest: { peerURLs: [1, 'string[]'], isLearner: [2, 'bool'] },
  MemberAddResponse: { header: [1, 'ResponseHeader'], member: [2, 'Member'], members: [3, 'Member[]'] },
  Member: {
    ID: [1, 'id'],
    name: [2, 'string'],
    peerURLs: [3, 'string[]'],
    clientURLs: [4, 'string[]'],
    isLearner: [5, 'bool'],
  },
  MemberRemoveRequest: { ID: [1, 'id'] },
  MemberRemoveResponse: { header: [1, 'ResponseHeader'], members: [2, 'Member[]'] },
  MemberUpdateRequest: { ID: [1, 'id'], peerURLs: [2, 'string[]'] },
  MemberUpdateResponse: { header: [1, 'ResponseHeader'], members: [2, 'Member[]'] },
  MemberListRequest: { linearizable: [1, 'bool'] },
  MemberListResponse: { header: [1, 'ResponseHeader'], members: [2, 'Member[]'] },
  MemberPromoteRequest: { ID: [1, 'id'] },
  MemberPromoteResponse: { header: [1, 'ResponseHeader'], members: [2, 'Member[]'] },

  // Maintenance
  /** With GET, the alarm NONE means all alarms. */
  AlarmRequest: { action: [1, 'AlarmRequest.AlarmAction'], memberID: [2, 'id'], alarm: [3, 'AlarmType'] },
  AlarmResponse: { header: [1, 'ResponseHeader'], alarms: [2, 'AlarmMember[]'] },
  AlarmMember: { memberID: [1, 'id'], alarm: [2, 'AlarmType'] },
  StatusRequest: {},
  StatusResponse: {
    header: [1, 'ResponseHeader'],
    version: [2, 'string'],
    dbSize: [3, 'int64'],
    leader: [4, 'id'],
    raftIndex: [5, 'uint64'],
    raftTerm: [6, 'uint64'],
    raftAppliedIndex: [7, 'uint64'],
    errors: [8, 'string[]'],
    dbSizeInUse: [9, 'int64'],
    isLearner: [10, 'bool'],
    storageVersion: [11, 'string'],
    dbSizeQuota: [12, 'int64'],
    downgradeInfo: [13, 'DowngradeInfo'],
    /** The protocol that orders the cluster's writes. Empty if the server is etcd. */
    engine: [1000, 'string'],
    /**
     * How strongly this member suspects that each peer has failed. It covers only peers that it hears from regularly.
     */
    phis: [1001, 'synod.PeerPhi[]'],
    synodVersion: [1002, 'string'],
    /** PBFT orders the sequence numbers above `windowLow` and up to `windowHigh`. Both are 0 with other engines. */
    windowLow: [1003, 'uint64'],
    windowHigh: [1004, 'uint64'],
    /** Each member's condition, as this one sees it. Empty if the server is etcd. */
    conditions: [1005, 'synod.MemberCondition[]'],
    /** How many more voters can fail before writes stop. If negative, this many are missing from a quorum. */
    tolerance: [1006, 'int64'],
    leaderPriority: [1007, 'uint64'],
    /** The shortest recent round-trip time to each reachable peer. */
    roundTrips: [1008, 'synod.PeerRoundTrip[]'],
    /** Scheduled backups are `ok`, `failing` or `overdue`. Empty if this member has none. */
    backups: [1009, 'string'],
    /** The slowest of the journal's recent syncs, or 0 if each took less than a tenth of the election timeout. */
    slowSyncMs: [1010, 'uint64'],
  },
  DowngradeInfo: { enabled: [1, 'bool'], targetVersion: [2, 'string'] },
  DefragmentRequest: {},
  DefragmentResponse: { header: [1, 'ResponseHeader'] },
  HashRequest: {},
  HashResponse: { header: [1, 'ResponseHeader'], hash: [2, 'uint32'] },
  HashKVRequest: { revision: [1, 'int64'] },
  HashKVResponse: {
    header: [1, 'ResponseHeader'],
    hash: [2, 'uint32'],
    compact_revision: [3, 'int64'],
    hash_revision: [4, 'int64'],
  },
  SnapshotRequest: {},
  /**
   * `remaining_bytes` does not count the checksum at the end. `version` is the etcd storage version that can read the
   * snapshot.
   */
  SnapshotResponse: {
    header: [1, 'ResponseHeader'],
    remaining_bytes: [2, 'uint64'],
    blob: [3, 'bytes'],
    version: [4, 'string'],
  },
  MoveLeaderRequest: { targetID: [1, 'id'] },
  MoveLeaderResponse: { header: [1, 'ResponseHeader'] },
  DowngradeRequest: { action: [1, 'DowngradeRequest.DowngradeAction'], version: [2, 'string'] },
  DowngradeResponse: { header: [1, 'ResponseHeader'], version: [2, 'string'] },

  // Maintenance/Load, which etcd does not have
  LoadRequest: {
    /** The period to report, at most 60. The default is 10. */
    seconds: [1, 'uint32'],
    /** Whether to report the stored keys too, which are the same on every member. */
    stored: [2, 'bool'],
  },
  /** Each list has only the rows that are among the largest in some measure, such as bytes, in no particular order. */
  LoadResponse: {
    header: [1, 'ResponseHeader'],
    /** The period that the rows cover. Divide by it to get rates. */
    milliseconds: [2, 'uint64'],
    total: [3, 'LoadRow'],
    clients: [4, 'LoadRow[]'],
    users: [5, 'LoadRow[]'],
    methods: [6, 'LoadRow[]'],
    prefixes: [7, 'LoadRow[]'],
    /** One row for each combination of client, user, method and prefix. */
    sources: [8, 'LoadRow[]'],
    stored: [9, 'StoredPrefix[]'],
    /** The revision at which `stored` was counted, or 0 if the first count has not finished. */
    stored_revision: [10, 'int64'],
  },
  /** The first four fields say what the row counts. In the list `clients`, for example, only `client` is set. */
  LoadRow: {
    /** An IP address. */
    client: [1, 'string'],
    user: [2, 'string'],
    method: [3, 'string'],
    /**
     * Empty for a range that spans prefixes, and absent for a request without keys. It is in a oneof so that those two
     * cases differ on the wire.
     */
    prefix: [4, 'bytes', 'keys'],
    requests: [5, 'uint64'],
    /** Received and sent, including watch events. */
    bytes: [6, 'uint64'],
    /** The sum of the response times. */
    microseconds: [7, 'uint64'],
    /** The watches that are open now. */
    watches: [8, 'uint64'],
    /** The requests that ended with an error. */
    errors: [9, 'uint64'],
  },
  /** `bytes` is the size of the current keys and values, without history. */
  StoredPrefix: { prefix: [1, 'bytes'], keys: [2, 'uint64'], bytes: [3, 'uint64'] },

  // Auth
  AuthEnableRequest: {},
  AuthEnableResponse: { header: [1, 'ResponseHeader'] },
  AuthDisableRequest: {},
  AuthDisableResponse: { header: [1, 'ResponseHeader'] },
  AuthStatusRequest: {},
  AuthStatusResponse: { header: [1, 'ResponseHeader'], enabled: [2, 'bool'], authRevision: [3, 'uint64'] },
  AuthenticateRequest: { name: [1, 'string'], password: [2, 'string'] },
  AuthenticateResponse: { header: [1, 'ResponseHeader'], token: [2, 'string'] },
  /** `hashedPassword` is a bcrypt hash in base64, in place of `password`. */
  AuthUserAddRequest: {
    name: [1, 'string'],
    password: [2, 'string'],
    options: [3, 'authpb.UserAddOptions'],
    hashedPassword: [4, 'string'],
  },
  'authpb.UserAddOptions': { no_password: [1, 'bool'] },
  AuthUserAddResponse: { header: [1, 'ResponseHeader'] },
  AuthUserGetRequest: { name: [1, 'string'] },
  AuthUserGetResponse: { header: [1, 'ResponseHeader'], roles: [2, 'string[]'] },
  AuthUserListRequest: {},
  AuthUserListResponse: { header: [1, 'ResponseHeader'], users: [2, 'string[]'] },
  AuthUserDeleteRequest: { name: [1, 'string'] },
  AuthUserDeleteResponse: { header: [1, 'ResponseHeader'] },
  AuthUserChangePasswordRequest: { name: [1, 'string'], password: [2, 'string'], hashedPassword: [3, 'string'] },
  AuthUserChangePasswordResponse: { header: [1, 'ResponseHeader'] },
  AuthUserGrantRoleRequest: { user: [1, 'string'], role: [2, 'string'] },
  AuthUserGrantRoleResponse: { header: [1, 'ResponseHeader'] },
  AuthUserRevokeRoleRequest: { name: [1, 'string'], role: [2, 'string'] },
  AuthUserRevokeRoleResponse: { header: [1, 'ResponseHeader'] },
  AuthRoleAddRequest: { name: [1, 'string'] },
  AuthRoleAddResponse: { header: [1, 'ResponseHeader'] },
  AuthRoleGetRequest: { role: [1, 'string'] },
  AuthRoleGetResponse: { header: [1, 'ResponseHeader'], perm: [2, 'authpb.Permission[]'] },
  'authpb.Permission': { permType: [1, 'authpb.Permission.Type'], key: [2, 'bytes'], range_end: [3, 'bytes'] },
  AuthRoleListRequest: {},
  AuthRoleListResponse: { header: [1, 'ResponseHeader'], roles: [2, 'string[]'] },
  AuthRoleDeleteRequest: { role: [1, 'string'] },
  AuthRoleDeleteResponse: { header: [1, 'ResponseHeader'] },
  AuthRoleGrantPermissionRequest: { name: [1, 'string'], perm: [2, 'authpb.Permission'] },
  AuthRoleGrantPermissionResponse: { header: [1, 'ResponseHeader'] },
  AuthRoleRevokePermissionRequest: { role: [1, 'string'], key: [2, 'bytes'], range_end: [3, 'bytes'] },
  AuthRoleRevokePermissionResponse: { header: [1, 'ResponseHeader'] },

  // Lock and Election. With a lease of 0, the server grants one.
  'v3lockpb.LockRequest': { name: [1, 'bytes'], lease: [2, 'leaseId'] },
  'v3lockpb.LockResponse': { header: [1, 'ResponseHeader'], key: [2, 'bytes'] },
  'v3lockpb.UnlockRequest': { key: [1, 'bytes'] },
  'v3lockpb.UnlockResponse': { header: [1, 'ResponseHeader'] },
  'v3electionpb.CampaignRequest': { name: [1, 'bytes'], lease: [2, 'leaseId'], value: [3, 'bytes'] },
  'v3electionpb.CampaignResponse': { header: [1, 'ResponseHeader'], leader: [2, 'v3electionpb.LeaderKey'] },
  'v3electionpb.LeaderKey': { name: [1, 'bytes'], key: [2, 'bytes'], rev: [3, 'int64'], lease: [4, 'leaseId'] },
  'v3electionpb.ProclaimRequest': { leader: [1, 'v3electionpb.LeaderKey'], value: [2, 'bytes'] },
  'v3electionpb.ProclaimResponse': { header: [1, 'ResponseHeader'] },
  'v3electionpb.LeaderRequest': { name: [1, 'bytes'] },
  'v3electionpb.LeaderResponse': { header: [1, 'ResponseHeader'], kv: [2, 'mvccpb.KeyValue'] },
  'v3electionpb.ResignRequest': { leader: [1, 'v3electionpb.LeaderKey'] },
  'v3electionpb.ResignResponse': { header: [1, 'ResponseHeader'] },

  // gRPC's health checks and reflection
  'grpc.health.v1.HealthCheckRequest': { service: [1, 'string'] },
  'grpc.health.v1.HealthCheckResponse': { status: [1, 'grpc.health.v1.HealthCheckResponse.ServingStatus'] },
  'grpc.health.v1.HealthListRequest': {},
  /** `statuses` is a map, which has the same bytes as a list of entries. */
  'grpc.health.v1.HealthListResponse': { statuses: [1, 'grpc.health.v1.HealthListEntry[]'] },
  'grpc.health.v1.HealthListEntry': { key: [1, 'string'], value: [2, 'grpc.health.v1.HealthCheckResponse'] },
  'grpc.reflection.v1.ServerReflectionRequest': {
    host: [1, 'string'],
    file_by_filename: [3, 'string', 'message_request'],
    file_containing_symbol: [4, 'string', 'message_request'],
    file_containing_extension: [5, 'grpc.reflection.v1.ExtensionRequest', 'message_request'],
    all_extension_numbers_of_type: [6, 'string', 'message_request'],
    list_services: [7, 'string', 'message_request'],
  },
  'grpc.reflection.v1.ExtensionRequest': { containing_type: [1, 'string'], extension_number: [2, 'int32'] },
  'grpc.reflection.v1.ServerReflectionResponse': {
    valid_host: [1, 'string'],
    original_request: [2, 'grpc.reflection.v1.ServerReflectionRequest'],
    file_descriptor_response: [4, 'grpc.reflection.v1.FileDescriptorResponse', 'message_response'],
    all_extension_numbers_response: [5, 'grpc.reflection.v1.ExtensionNumberResponse', 'message_response'],
    list_services_response: [6, 'grpc.reflection.v1.ListServiceResponse', 'message_response'],
    error_response: [7, 'grpc.reflection.v1.ErrorResponse', 'message_response'],
  },
  'grpc.reflection.v1.FileDescriptorResponse': { file_descriptor_proto: [1, 'bytes[]'] },
  'grpc.reflection.v1.ExtensionNumberResponse': { base_type_name: [1, 'string'], extension_number: [2, 'int32[]'] },
  'grpc.reflection.v1.ListServiceResponse': { service: [1, 'grpc.reflection.v1.ServiceResponse[]'] },
  'grpc.reflection.v1.ServiceResponse': { name: [1, 'string'] },
  'grpc.reflection.v1.ErrorResponse': { error_code: [1, 'int32'], error_message: [2, 'string'] },
} as const
