import { signPayment } from '../../../packages/synod/src/chain/payment.ts'
import { paymentOperation, ReplicatedLedger } from '../../../packages/synod/src/chain/replicated-ledger.ts'
import { crc32, Malformed, Reader, type StateMachine } from '../../../packages/synod/src/core/index.ts'
import { HeadRecords, recordsOf } from '../../../packages/synod/src/machine/snapshots/head-records.ts'
import { decodeValue, encodeValue, notesIn } from '../../../packages/synod/src/machine/index.ts'
import { ByzantineFilter } from '../../../packages/synod/src/replicate/byzantine/filter.ts'
import { VirtualSignatures } from '../../../packages/synod/src/simulator/index.ts'
import { Budget, ReplicatedStore } from '../../../packages/synod/src/store/index.ts'
import { standaloneMachine } from '../../../packages/synod/test/fixtures/replicate/standalone-machine.ts'
import { snapshotBytes, written } from '../../formats/format.ts'
import { joined, mutate, pieces, type Draw } from '../draw.ts'
import { accepts, checkRoundTrip, type Target, type Targets } from '../target.ts'
import { mutateText, textTarget } from '../text.ts'
import { samplesOf } from './formats.ts'

type Machine = Pick<StateMachine<never>, 'snapshot' | 'install' | 'apply'>

function restored(machine: Machine, parts: readonly Uint8Array[]): Machine {
  const sink = machine.install()
  for (const part of parts) sink.write(part)
  sink.finish()
  return machine
}

/** Whatever state a machine has reached, a member must be able to restart from its snapshot. */
function checkSnapshot(machine: Machine, make: () => Machine): void {
  checkRoundTrip(snapshotBytes(machine.snapshot()), (bytes) => snapshotBytes(restored(make(), [bytes]).snapshot()))
}

/** A snapshot, which arrives in pieces of any size. */
function snapshotTarget(make: () => Machine, input: Target['input']): Target {
  return {
    withoutChecksums: true,
    input,
    run: (bytes, draw) => accepts(() => checkSnapshot(restored(make(), pieces(draw, bytes)), make), Malformed),
  }
}

/** Operations of a Byzantine member, each prefixed with its length. Applying them never throws; "accepted" means a changed state. */
function commandTarget(make: () => Machine, operations: readonly Uint8Array[]): Target {
  const idle = make()
  idle.apply(100, new Uint8Array(0), undefined)
  const unchanged = snapshotBytes(idle.snapshot())

  function changesState(command: Uint8Array): boolean {
    const machine = make()
    machine.apply(100, command, undefined)
    checkSnapshot(machine, make)
    return Buffer.compare(snapshotBytes(machine.snapshot()), unchanged) !== 0
  }

  // One forbidden operation may void the whole command, so half of the commands begin from those that work alone.
  const effective = operations.filter((operation) => changesState(framed([operation])))

  function input(draw: Draw): Uint8Array {
    const pool = draw.chance(0.5) ? effective : operations
    const operation = (): Uint8Array => (draw.chance(0.7) ? draw.of(pool) : mutate(draw, draw.of(pool), operations))

    const command = framed(Array.from({ length: 1 + draw.below(draw.of([3, 20])) }, operation))
    return draw.chance(0.9) ? command : mutate(draw, command, operations)
  }

  return { input, run: changesState }
}

function framed(parts: readonly Uint8Array[]): Uint8Array {
  return joined(...parts.map((part) => written((out) => out.bytes(part))))
}

function unframed(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (const input = new Reader(bytes); input.at < input.end;) parts.push(input.bytes())
  return parts
}

function edited(corpus: readonly Uint8Array[]): Target['input'] {
  return (draw) => mutate(draw, draw.of(corpus), corpus)
}

function store(): Machine {
  return new ReplicatedStore(crc32, undefined, new Budget())
}

/** The machine of `replicate()` with PBFT. Its state is the last command. */
function replicated(): Machine {
  const filter = new ByzantineFilter()
  const machine = standaloneMachine({ initial: (): unknown => null, apply: (_, command) => command }, { filter })
  return {
    apply(index, operations) {
      notesIn(operations)
      filter.decided(index, 'a')
      machine.apply(index, operations, undefined)
    },
    snapshot: () => machine.snapshot(),
    install: () => machine.install(),
  }
}

/** The snapshot of `replicate()` consists of JSON texts: the head, the state, and an empty one. */
function machineSnapshot(draw: Draw): Uint8Array {
  const [head = ''] = samplesOf('machine-snapshot')
    .flatMap(unframed)
    .map((text) => Buffer.from(text).toString())
  const snapshot = framed([mutateText(draw, head, [head]), Buffer.from('{"count":1}'), new Uint8Array(0)])
  return draw.chance(0.8) ? snapshot : mutate(draw, snapshot, [snapshot])
}

const signatures = new VirtualSignatures()
const payments = [1, 2, 3].map((sequence) =>
  paymentOperation(
    signPayment({ chain: 'x', from: 'a', to: 'b', amount: 4, sequence, expiry: 1000 }, signatures.port('a')),
  ),
)

function ledger(): Machine {
  return new ReplicatedLedger('x', { a: 10, c: 1 }, signatures.port(''))
}

const richValues = [
  '~{"m":["m",["n","-12"],["s","x",1.5]],"at":["d",5],"list":["a",null,["b","AP8="]]}',
  '~["m",{"__proto__":["b",""]},["a",["d",-1],true]]',
]

function readRichValue(text: string): void {
  const value = decodeValue(text)
  if (text.startsWith('~')) checkRoundTrip(encodeValue(value, 'it'), (again) => encodeValue(decodeValue(again), 'it'))
}

/** The records of a storage with files, one per line: the key, a tab and the value. */
const headRecords = [
  'head\t{"v":1,"commands":2,"lastSession":1,"lastEffect":2,"effects":[],"digests":{"next":4,"reports":[]},' +
    '"sessions":[{"number":1,"member":"a","opening":1,"lowest":2,"outcomes":[]}]}',
  'results:1:1\t[[1,{"type":"forgotten"}],[2,{"type":"answer","answer":7}]]',
  'effect:2\t~{"at":["d",5]}',
].join('\n')

function readHeadRecords(text: string): void {
  const lines = text.split('\n').map((line) => line.split('\t'))
  const head = new HeadRecords().read(new Map(lines.map(([key = '', value = '']) => [key, value])))
  checkRoundTrip(withoutNegativeZero(head), () => withoutNegativeZero(new HeadRecords().read(recordsOf(head))))
}

/** JSON writes -0 as 0. That is the only change that a round trip may make. */
function withoutNegativeZero(value: unknown): unknown {
  if (value === 0) return 0
  if (typeof value !== 'object' || value === null || value instanceof Date || value instanceof Uint8Array) return value
  if (Array.isArray(value)) return value.map(withoutNegativeZero)
  if (value instanceof Set) return new Set([...value].map(withoutNegativeZero))
  if (value instanceof Map) return new Map(withoutNegativeZero([...value]) as [unknown, unknown][])
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withoutNegativeZero(item)]))
}

/** The commands and snapshots of the three replicated state machines. */
export const stateMachineTargets: Targets = {
  'store-commands': commandTarget(store, samplesOf('store-operations').flatMap(unframed)),
  ...Object.fromEntries(
    ['store-snapshot', 'store-snapshot-with-users', 'store-snapshot-upgraded'].map((name) => [
      name,
      snapshotTarget(store, edited(samplesOf(name))),
    ]),
  ),
  'machine-commands': commandTarget(replicated, samplesOf('machine-operations')),
  'machine-snapshot': snapshotTarget(replicated, machineSnapshot),
  'machine-values': textTarget(richValues, (text) => accepts(() => readRichValue(text), Malformed)),
  'machine-records': textTarget([headRecords], (text) => accepts(() => readHeadRecords(text), Malformed)),
  'ledger-commands': commandTarget(ledger, payments),
  'ledger-snapshot': snapshotTarget(ledger, edited([snapshotBytes(ledger().snapshot())])),
}
