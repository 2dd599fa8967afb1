// The protobuf messages that Synod encodes or decodes, but that gRPC reflection does not describe. As in schema.ts, a
// field is written as `name: [number, type]`. `[]` after the type makes the field repeated, and a third element names
// the field's oneof. Three types are Synod's own: `id` and `leaseId` are 64-bit integers that are decoded as bigints,
// and `thousandths` is a fraction that is multiplied by 1,000 to be sent as an integer.

/** The messages by name. The first three are the types of Synod's own fields in `StatusResponse`. */
export const unlistedMessages = {
  'synod.MemberCondition': { ID: [1, 'id'], condition: [2, 'string'] },
  /** The probability that the peer is alive despite its silence is 10 to the power of `-phi`. */
  'synod.PeerPhi': { ID: [1, 'id'], phi: [2, 'thousandths'] },
  'synod.PeerRoundTrip': { ID: [1, 'id'], microseconds: [2, 'uint64'] },

  // Rows of etcd's database and records of its write-ahead log, as far as Synod uses them
  'walpb.Record': { type: [1, 'int64'], crc: [2, 'uint32'], data: [3, 'bytes'] },
  'raftpb.Entry': { type: [1, 'int32'], term: [2, 'uint64'], index: [3, 'uint64'], data: [4, 'bytes'] },
  'snappb.Snapshot': { data: [2, 'bytes'] },
  'raftpb.Snapshot': { data: [1, 'bytes'] },
  V2Request: {
    method: [2, 'string'],
    path: [3, 'string'],
    dir: [5, 'bool'],
    prev_value: [6, 'bytes'],
    prev_index: [7, 'uint64'],
    recursive: [12, 'bool'],
  },
  'raftpb.HardState': { commit: [3, 'uint64'] },
  RequestHeader: { username: [2, 'string'], auth_revision: [3, 'uint64'] },
  'leasepb.Lease': { ID: [1, 'leaseId'], TTL: [2, 'int64'] },
  'authpb.User': {
    name: [1, 'string'],
    password: [2, 'bytes'],
    roles: [3, 'string[]'],
    options: [4, 'authpb.UserAddOptions'],
  },
  'authpb.Role': { name: [1, 'string'], permissions: [2, 'authpb.Permission[]'] },

  // The part of google/protobuf/descriptor.proto that reflection needs. Protobuf normally omits a zero. The fields
  // whose zero must be sent are placed in a oneof of their own, named `optional`.
  'descriptor.File': {
    name: [1, 'string'],
    package: [2, 'string'],
    dependency: [3, 'string[]'],
    message_type: [4, 'descriptor.Message[]'],
    enum_type: [5, 'descriptor.Enum[]'],
    service: [6, 'descriptor.Service[]'],
    syntax: [12, 'string'],
  },
  'descriptor.Message': {
    name: [1, 'string'],
    field: [2, 'descriptor.Field[]'],
    enum_type: [4, 'descriptor.Enum[]'],
    oneof_decl: [8, 'descriptor.Oneof[]'],
  },
  'descriptor.Field': {
    name: [1, 'string'],
    number: [3, 'int32'],
    label: [4, 'int32'],
    type: [5, 'int32'],
    type_name: [6, 'string'],
    oneof_index: [9, 'int32', 'optional'],
    json_name: [10, 'string'],
  },
  'descriptor.Oneof': { name: [1, 'string'] },
  'descriptor.Enum': { name: [1, 'string'], value: [2, 'descriptor.EnumValue[]'] },
  'descriptor.EnumValue': { name: [1, 'string'], number: [2, 'int32', 'optional'] },
  'descriptor.Service': { name: [1, 'string'], method: [2, 'descriptor.Method[]'] },
  'descriptor.Method': {
    name: [1, 'string'],
    input_type: [2, 'string'],
    output_type: [3, 'string'],
    client_streaming: [5, 'bool'],
    server_streaming: [6, 'bool'],
  },
} as const
