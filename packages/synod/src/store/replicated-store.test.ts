import { expect, test } from 'vitest'
import { command, put, restore } from '../../test/fixtures/store/replicated-commands.ts'
import { Rejected, type Failure } from '../core/index.ts'
import { ReplicatedStore, type Operation, type OperationResult, type StoreContext } from './index.ts'

// Checks how `ReplicatedStore` applies commands, which are batches of operations. `machine.apply(index, command,
// contexts)` applies the log entry at `index`. The member that proposed it has a context for each operation, and the
// others pass undefined. An empty store is at revision 1, so the first write creates revision 2.

/** The gRPC status codes of the errors in these tests. */
const codes = { notFound: 5, internal: 13 }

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
  // Each of the three members differs in one way that must not affect its state. Only `origin` has clients to respond
  // to, only `follower` has an open snapshot, and only `restored` is replaced by its own snapshots.
  const origin = new ReplicatedStore()
  const follower = new ReplicatedStore()
  let restored = new ReplicatedStore()
  // Each command "reclaims" compacted changes: it frees their memory. The open snapshot keeps the follower from that.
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

  // The members really did differ: only the follower still has changes to reclaim.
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

  // In a truncated command, the last put is cut off. Every context from there on gets an error, even a spare one.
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
