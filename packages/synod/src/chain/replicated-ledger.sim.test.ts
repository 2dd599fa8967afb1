import { expect, test } from 'vitest'
import { joinBytes, present, type NodeId } from '../core/index.ts'
import { VirtualSignatures } from '../simulator/index.ts'
import { MemberWorld } from '../testing/member-world.ts'
import { raftParts } from '../testing/raft-world.ts'
import type { Account } from './ledger.ts'
import { signPayment, type Payment } from './payment.ts'
import { paymentOperation, ReplicatedLedger, type LedgerContext } from './replicated-ledger.ts'

// Goal: in a replicated log, ordering alone makes every member reject a double spend, and snapshots preserve the
// accounts. Method: a simulated Raft cluster in which two members receive conflicting payments at the same time.

const signatures = new VirtualSignatures()
const nodes = ['a', 'b', 'c']

/** `sequence` counts the payments of the account `from`. */
function pays(from: NodeId, to: NodeId, amount: number, { sequence = 1, signer = from } = {}): Payment {
  return signPayment({ chain: 'x', from, to, amount, sequence, expiry: 1000 }, signatures.port(signer))
}

/** A ledger in which alice has 10 coins. */
function ledger(): ReplicatedLedger {
  return new ReplicatedLedger('x', { alice: 10 }, signatures.port(''))
}

/** Returns a context, through which the ledger responds to one request. It records the result under `name`. */
function recording(results: Record<string, unknown>, name: string): LedgerContext {
  return {
    paid: () => (results[name] = 'paid'),
    refused: (reason) => (results[name] = reason),
    readable: (account) => (results[name] = account('alice')),
    failed: (error) => (results[name] = error),
  }
}

/** Reads the balances of alice, bob and carol. */
function balancesOf(machine: ReplicatedLedger): Record<string, number> {
  const balances: Record<string, number> = {}
  const readable = (account: (id: NodeId) => Account): void => {
    for (const id of ['alice', 'bob', 'carol']) balances[id] = account(id).balance
  }
  machine.read({ ...recording({}, 'unused'), readable })
  return balances
}

/** Concatenates operations, as a member does. Each follows its length, in four little-endian bytes. */
function commandOf(...operations: readonly Uint8Array[]): Uint8Array {
  return joinBytes(operations.flatMap((bytes) => [Uint8Array.of(bytes.length, 0, 0, 0), bytes]))
}

test('only one of two conflicting payments submitted to different Raft members is applied', () => {
  const machines = new Map<NodeId, ReplicatedLedger>()
  const createMachine = (id: NodeId): ReplicatedLedger => {
    const machine = ledger()
    machines.set(id, machine)
    return machine
  }
  const world = new MemberWorld({ seed: 1, nodes, machine: createMachine }, raftParts())
  for (const id of nodes) world.start(id)
  world.run(10_000, () => world.leader() !== undefined)

  const results: Record<string, unknown> = {}
  world.member('a')?.submit(paymentOperation(pays('alice', 'bob', 10)), recording(results, 'bob'))
  world.member('b')?.submit(paymentOperation(pays('alice', 'carol', 10)), recording(results, 'carol'))
  world.run(10_000, () => Object.keys(results).length === 2)

  expect(new Set(Object.values(results))).toEqual(new Set(['paid', 'wrong-sequence']))

  // All members converge on the payment that was applied.
  const balancesAt = (id: NodeId): Record<string, number> =>
    balancesOf(present(machines.get(id), 'the member has started'))
  const haveConverged = (): boolean => new Set(nodes.map((id) => JSON.stringify(balancesAt(id)))).size === 1
  expect(world.run(10_000, haveConverged)).toBe(true)
  const receiver = results['bob'] === 'paid' ? 'bob' : 'carol'
  expect(balancesAt('a')).toMatchObject({ alice: 0, [receiver]: 10 })
})

test('a snapshot restores all accounts, and a malformed snapshot changes nothing', () => {
  const machine = ledger()
  const results: Record<string, unknown> = {}
  const forged = pays('alice', 'bob', 4, { sequence: 2, signer: 'bob' })
  const payments = [pays('alice', 'bob', 4), forged, pays('bob', 'carol', 1)]
  const garbage = Uint8Array.of(1)

  // One log entry, at index 1, has all four operations. Each operation gets a context for its result.
  const command = commandOf(...payments.map(paymentOperation), garbage)
  const contexts = ['toBob', 'forged', 'toCarol', 'garbage'].map((name) => recording(results, name))
  machine.apply(1, command, contexts)
  expect(results).toEqual({ toBob: 'paid', forged: 'malformed', toCarol: 'paid', garbage: 'malformed' })

  // Copy the state to another machine.
  const copy = ledger()
  const sink = copy.install()
  const source = machine.snapshot()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
  sink.finish()
  expect(balancesOf(copy)).toEqual({ alice: 6, bob: 3, carol: 1 })

  // This snapshot has its format version, 1, in four bytes, and then breaks off after one more byte.
  const truncated = copy.install()
  truncated.write(Uint8Array.of(1, 0, 0, 0, 9))
  expect(() => truncated.finish()).toThrow('bytes expected')
  expect(balancesOf(copy)).toEqual({ alice: 6, bob: 3, carol: 1 })
})
