import { encodeUtf8, Reader } from '../../../packages/synod/src/core/index.ts'
import {
  appendOperation,
  decodeOperation,
  encodeOperation,
  operationFormat,
} from '../../../packages/synod/src/store/index.ts'
import { putOf, rangeOf, ReplicatedStore } from '../../../packages/synod/src/store/index.ts'
import type { Compare, Operation, UsersChange } from '../../../packages/synod/src/store/index.ts'
import { snapshotBytes, valuesOf, versionAt, written, type Format, type Sample } from '../format.ts'

const key = encodeUtf8('key')
const rangeEnd = encodeUtf8('kez')
const value = encodeUtf8('value')
const password = encodeUtf8('hash')
const lease = -0x0102_0304_0506_0708n
const question = 0x1112_1314_1516_1718n
const put = putOf(key, value)
const deleteRange = { type: 'deleteRange', key, rangeEnd, prevKv: true } as const
const range = rangeOf(key, {
  rangeEnd,
  limit: 10,
  revision: -1,
  sortOrder: 2,
  sortTarget: 3,
  serializable: true,
  minModRevision: 4,
  maxModRevision: 5,
  minCreateRevision: 6,
  maxCreateRevision: 7,
})
const operands: readonly Compare['operand'][] = [
  { field: 'version', number: 5 },
  { field: 'createRevision', number: 6 },
  { field: 'modRevision', number: 7 },
  { field: 'value', bytes: value },
  { field: 'lease', id: lease },
  undefined,
]
const compare = operands.map((operand, i) => ({ result: 3 - (i % 4), target: i % 5, key, rangeEnd, operand }))
const nested = { type: 'txn', compare: [], success: [put], failure: [] } as const

const usersChanges = valuesOf<UsersChange>({
  enable: [{}],
  disable: [{}],
  userAdd: [{ name: 'ann', password, noPassword: true }],
  userDelete: [{ name: 'ann' }],
  userPassword: [{ name: 'ann', password }],
  userRoleAdd: [{ name: 'ann', role: 'staff' }],
  userRoleRemove: [{ name: 'ann', role: 'staff' }],
  roleAdd: [{ name: 'staff' }],
  roleDelete: [{ name: 'staff' }],
  permissionAdd: [{ role: 'staff', permission: 2, key, rangeEnd }],
  permissionRemove: [{ role: 'staff', key, rangeEnd }],
}).map(([name, change]) => [`users ${name}`, { type: 'users', change }] as const)

const operations = valuesOf<Exclude<Operation, { type: 'users' }>>({
  nothing: [{}],
  put: [
    put,
    { ...put, lease, prevKv: true },
    { ...put, value: new Uint8Array(0), ignoreValue: true },
    { ...put, ignoreLease: true },
  ],
  deleteRange: [deleteRange],
  txn: [
    { compare, success: [range, put, deleteRange], failure: [nested] },
    { compare: [], success: [rangeOf(key, { keysOnly: true })], failure: [rangeOf(key, { countOnly: true })] },
  ],
  compact: [{ revision: 9, physical: true }],
  leaseGrant: [{ id: lease, ttlSeconds: 60 }],
  leaseRevoke: [{ id: lease }],
  leaseExpire: [{ id: lease, grantedAt: 3, term: 7 }],
  leaseLead: [{ term: 7 }],
  leaseAsk: [{ id: lease, question }],
  leaseTell: [{ question, seconds: 42 }],
  leaseRenew: [{ id: lease, question }],
  leaseRegrant: [{ id: lease }],
  leaseCheckpoint: [{ term: 7, time: 5000, grantedThrough: 3, renewed: [lease], renewableUntil: 65_000 }],
  upgrade: [{}],
  raiseLevel: [{ level: 3 }],
  hashRequest: [{ check: lease }],
  hashReport: [{ check: lease, member: question, revision: 9, hash: 0xfedc_ba98 }],
  alarm: [{ alarm: 1, member: question, quotaBytes: 4096, on: true }],
  session: [{ id: 'token', user: 'ann', since: 2, until: 9000, now: 8000 }],
  caller: [{ user: 'ann', revision: 4, operation: put }],
})

/** An operation with its length, as a command contains it. */
function commandOf(operation: Operation): Uint8Array {
  return written((out) =>
    appendOperation(
      out,
      written((inner) => encodeOperation(inner, operation)),
    ),
  )
}

function operationSample([name, operation]: readonly [string, Operation]): Sample {
  return {
    name,
    value: operation,
    encode: () => commandOf(operation),
    decode: (bytes) => decodeOperation(new Reader(new Reader(bytes).bytes())),
  }
}

function stateOf({ store }: ReplicatedStore): unknown {
  const { revision, compacted, leases, alarms, users } = store
  const everything = { rangeEnd: Uint8Array.of(0) }
  const at = (past: number): unknown => store.range(rangeOf(Uint8Array.of(0), { ...everything, revision: past }))
  return {
    revision,
    compacted,
    history: Array.from({ length: revision - compacted + 1 }, (_, i) => at(compacted + i)),
    leases: [...leases.values()].map(({ id, ttlSeconds, grantedAt, renewedBy }) => ({
      id,
      ttlSeconds,
      grantedAt,
      renewedBy,
    })),
    leaseClock: [leases.clock, leases.term, leases.time, leases.checkpointTerm],
    alarms: alarms.list,
    users: [
      users.enabled,
      users.revision,
      ...users.users.values(),
      ...users.roles.values(),
      ...users.sessions.values(),
    ],
  }
}

function restored(bytes: Uint8Array): unknown {
  const machine = new ReplicatedStore()
  const sink = machine.install()
  sink.write(bytes)
  sink.finish()
  return stateOf(machine)
}

const other = encodeUtf8('other')
const history: readonly Operation[] = [
  { type: 'leaseLead', term: 7 },
  { type: 'leaseGrant', id: lease, ttlSeconds: 60 },
  { ...put, lease },
  putOf(other, value),
  { ...deleteRange, key: other, rangeEnd: new Uint8Array(0) },
  { type: 'compact', revision: 4, physical: false },
  putOf(key, other),
  { type: 'leaseCheckpoint', term: 7, time: 5000, grantedThrough: 1, renewed: [lease], renewableUntil: 65_000 },
]
const later: readonly Operation[] = [
  putOf(other, value, { lease }),
  deleteRange,
  { type: 'alarm', alarm: 1, member: question, quotaBytes: 4096, on: true },
]
const withUsers: readonly Operation[] = [
  { type: 'users', change: { type: 'roleAdd', name: 'staff' } },
  { type: 'users', change: { type: 'permissionAdd', role: 'staff', permission: 2, key, rangeEnd } },
  { type: 'users', change: { type: 'userAdd', name: 'ann', password, noPassword: false } },
  { type: 'users', change: { type: 'userRoleAdd', name: 'ann', role: 'staff' } },
  { type: 'users', change: { type: 'userAdd', name: 'root', password, noPassword: false } },
  { type: 'users', change: { type: 'userRoleAdd', name: 'root', role: 'root' } },
  { type: 'users', change: { type: 'enable' } },
]

/** The store writes the oldest format that can hold its state, so three versions are in use. */
function snapshotFormat(name: string, first: readonly Operation[], last: readonly Operation[]): Format {
  const machine = new ReplicatedStore()
  const apply = (list: readonly Operation[]): void => {
    for (const operation of list) machine.apply(machine.appliedIndex + 1, commandOf(operation), undefined)
  }
  apply([...first, ...history])
  const { increments } = machine
  const base = snapshotBytes(machine.snapshot())
  const since = increments.version
  increments.keepFrom(since)

  apply([...later, ...last])
  const ann = machine.store.users.users.get('ann')
  if (ann !== undefined)
    apply([{ type: 'session', id: 'token', user: 'ann', since: ann.since, until: 9000, now: 8000 }])

  const whole = snapshotBytes(machine.snapshot())
  const chain = Buffer.concat([base, snapshotBytes(increments.since(since))])
  const sample = (title: string, bytes: Uint8Array): Sample => ({
    name: title,
    value: stateOf(machine),
    encode: () => bytes,
    decode: restored,
  })
  return { name, version: versionAt(8, whole), samples: [sample('whole', whole), sample('with an increment', chain)] }
}

export const formats: readonly Format[] = [
  {
    name: 'store-operations',
    version: operationFormat,
    isExtensible: true,
    samples: [...operations, ...usersChanges].map(operationSample),
  },
  snapshotFormat('store-snapshot', [], []),
  snapshotFormat('store-snapshot-with-users', [], withUsers),
  snapshotFormat('store-snapshot-upgraded', [{ type: 'upgrade' }], withUsers),
]
