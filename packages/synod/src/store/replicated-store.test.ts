import { expect, test } from 'vitest'
import { Rejected, Writer, type Failure } from '../core/index.ts'
import {
  encodeOperation,
  ReplicatedStore,
  type Operation,
  type OperationResult,
  type StoreContext,
  putOf,
} from './index.ts'

// Checks how `ReplicatedStore` applies commands. `machine.apply(index, command, contexts)` applies the log entry at
// `index`. There is a context for each operation on the member that proposed the command, and undefined on the others.
// An empty store is at revision 1, so the first write creates revision 2.

/** The gRPC status codes of the errors in these tests. */
const codes = { notFound: 5, internal: 13 }

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const put = (key: string, value = 'v'): Operation => putOf(bytes(key), bytes(value))

/** Builds a command, which is a batch of operations. Bytes are taken as an operation that is already encoded. */
function command(...operations: (Operation | Uint8Array)[]): Uint8Array {
  const out = new Writer()
  for (const operation of operations) out.bytes(operation instanceof Uint8Array ? operation : encode(operation))
  return out.control.slice(0, out.length)
}

function encode(operation: Operation): Uint8Array {
  const out = new Writer()
  encodeOperation(out, operation)
  return out.control.subarray(0, out.length)
}

/** The context of one operation. It records what the state machine reports to it. */
class Client implements StoreContext {
  readonly outcomes: (OperationResult | 'readable' | Failure)[] = []
  applied(result: OperationResult): void {
    this.outcomes.push(result)
  }

  readable(): void {
    this.outcomes.push('readable')
  }

  failed(error: Failure): void {
    this.outcomes.push(error)
  }
}

/** The checksum of the store's history up to its newest revision, which `hashKv` selects by 0. */
function hash(machine: ReplicatedStore): number {
  const hashing = machine.store.hashKv(0)
  if (!('finish' in hashing)) throw new Error(hashing.message)
  return hashing.finish()
}

/** Replaces the state of `machine` with a snapshot of `from`. */
function restore(machine: ReplicatedStore, from: ReplicatedStore): void {
  const source = from.snapshot()
  const sink = machine.install()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
  source.close()
  sink.finish()
}

test('each operation in a command reports its result to its own context', () => {
  const machine = new ReplicatedStore()
  const clients = [new Client(), new Client(), new Client()]
  const revokeUnknownLease: Operation = { type: 'leaseRevoke', id: 9n }

  machine.apply(3, command(put('a'), revokeUnknownLease, put('b')), clients)

  expect(clients.map((client) => client.outcomes)).toMatchObject([
    [{ type: 'put', revision: 2 }],
    [{ type: 'error', code: codes.notFound }],
    [{ type: 'put', revision: 3 }],
  ])
  expect(machine.appliedIndex).toBe(3)
})

test('a read and a failure are reported to their contexts, and do not change the applied index', () => {
  const machine = new ReplicatedStore()
  machine.apply(3, command(put('a')), undefined)
  const reader = new Client()
  const writer = new Client()
  const failure = new Rejected('no leader', { code: 'no-leader' })

  machine.read(reader)
  machine.fail(writer, failure)

  expect(reader.outcomes).toEqual(['readable'])
  expect(writer.outcomes[0]).toBe(failure)
  expect(machine.appliedIndex).toBe(3)
})

test('pitfall G9: members that apply the same commands have the same state, whichever responds, reclaims or restores', () => {
  // Only the origin has clients to respond to, and only the third member is replaced by its snapshots.
  const origin = new ReplicatedStore()
  const follower = new ReplicatedStore()
  let restored = new ReplicatedStore()
  // Each command reclaims the changes that are compacted, but an open snapshot keeps the follower from doing so.
  const openSnapshot = follower.snapshot()

  for (let index = 1; index <= 300; index++) {
    const compaction: Operation = { type: 'compact', revision: index, physical: false }
    const operations = command(put(`k${index % 17}`, `${index}`), put('hot'), compaction)
    const copy = operations.slice()

    origin.apply(index, operations, [new Client(), new Client(), new Client()])
    // A command's bytes may be overwritten once it has been applied.
    operations.fill(0xee)
    follower.apply(index, copy, undefined)
    restored.apply(index, copy, undefined)

    if (index % 50 === 0) {
      const replacement = new ReplicatedStore()
      restore(replacement, restored)
      restored = replacement
    }

    expect(hash(follower)).toBe(hash(origin))
    expect(hash(restored)).toBe(hash(origin))
  }

  expect(origin.store.isReclaiming).toBe(false)
  expect(follower.store.isReclaiming).toBe(true)
  openSnapshot.close()
})

test('a malformed decided operation returns an error, and does not affect the state or other operations', () => {
  const machine = new ReplicatedStore()
  const clients = [new Client(), new Client(), new Client()]

  // The high four bits of an operation's first byte are its format, and format 15 does not exist.
  machine.apply(1, command(put('a'), Uint8Array.of(0xff, 0xff), put('b')), clients)
  expect(clients[1]?.outcomes).toEqual([
    { type: 'error', code: codes.internal, message: expect.stringContaining('an operation has format 15') as string },
  ])
  // Both puts were applied.
  expect(machine.store.revision).toBe(3)

  // In a truncated command, every operation from the invalid length on gets an error.
  const complete = command(put('c'), put('d'))
  const others = [new Client(), new Client(), new Client()]
  machine.apply(2, complete.subarray(0, complete.length - 1), others)
  expect(others.map((client) => client.outcomes)).toMatchObject([
    [{ type: 'put' }],
    [{ type: 'error' }],
    [{ type: 'error' }],
  ])
  expect(machine.store.revision).toBe(4)
})

test('an observer is notified of a revision before the response, and of a restore', () => {
  const machine = new ReplicatedStore()
  const order: string[] = []
  machine.observe({
    changed: (revision, changes) => {
      const keys = changes.map((kv) => String.fromCharCode(...kv.key))
      order.push(`revision ${revision}: ${keys.join(' ')}`)
    },
    restored: (store) => order.push(`restored at ${store.revision}`),
  })
  const client: StoreContext = {
    applied: (result) => order.push(`answered ${result.type}`),
    readable: () => {},
    failed: () => {},
  }
  const txn: Operation = {
    type: 'txn',
    compare: [],
    success: [putOf(bytes('x'), bytes('v')), putOf(bytes('a'), bytes('v'))],
    failure: [],
  }

  machine.apply(1, command(put('k'), txn), [client, client])
  restore(machine, machine)
  machine.apply(2, command(put('l')), undefined)

  expect(order).toEqual([
    'revision 2: k',
    'answered put',
    'revision 3: x a',
    'answered txn',
    'restored at 3',
    'revision 4: l',
  ])
})

test('several observers are notified of the same changes, even after a restore', () => {
  const machine = new ReplicatedStore()
  const notifications: string[] = []
  const observer = (name: string) => ({
    changed: (revision: number) => void notifications.push(`${name} ${revision}`),
    restored: () => void notifications.push(`${name} restored`),
  })

  machine.observe(observer('watches'), observer('leases'))
  machine.apply(1, command(put('a')), undefined)
  expect(notifications.splice(0)).toEqual(['watches 2', 'leases 2'])

  restore(machine, machine)
  machine.apply(2, command(put('b')), undefined)
  expect(notifications.splice(0)).toEqual(['watches restored', 'leases restored', 'watches 3', 'leases 3'])

  machine.observe(undefined)
  machine.apply(3, command(put('c')), undefined)
  expect(notifications).toEqual([])
})
