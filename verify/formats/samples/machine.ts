import { crc32, Malformed, type Disk, type Halt, type Ports } from '../../../packages/synod/src/core/index.ts'
import type { Operation } from '../../../packages/synod/src/machine/index.ts'
import { TablesSource } from '../../../packages/synod/src/machine/collections/table-snapshot.ts'
import { TablesSink } from '../../../packages/synod/src/machine/collections/tables-sink.ts'
import { Tree } from '../../../packages/synod/src/machine/collections/tree.ts'
import { readEntry } from '../../../packages/synod/src/machine/log/codec.ts'
import type { Head } from '../../../packages/synod/src/machine/log/head.ts'
import { newestLevel, rulesAt } from '../../../packages/synod/src/machine/log/levels.ts'
import type { Note } from '../../../packages/synod/src/machine/log/notes.ts'
import type { InputsOperation } from '../../../packages/synod/src/machine/log/operations.ts'
import type { PlainOperation } from '../../../packages/synod/src/machine/log/plain-encoding.ts'
import { OutcomeFile } from '../../../packages/synod/src/replicate/agreement/outcome-file.ts'
import { PieceSink, PieceSource } from '../../../packages/synod/src/machine/values/pieces.ts'
import { MachineSink, MachineSnapshot } from '../../../packages/synod/src/machine/snapshots/snapshot.ts'
import { systemLimits } from '../../../packages/synod/src/machine/system/limits.ts'
import { SystemState } from '../../../packages/synod/src/machine/system/system-state.ts'
import { writeAtLevel } from '../../../packages/synod/test/fixtures/replicate/earlier-writer.ts'
import { fileFormat } from '../file-format.ts'
import { snapshotBytes, valuesOf, written, type Format, type Sample } from '../format.ts'

const digest = { member: 'a', index: 41, sum: 0x1234_5678, length: 99 }
const thrown = { type: 'thrown', name: 'RangeError', message: 'too large' } as const
const key = { name: 'k', fingerprint: 99, time: 7, retention: 1000 }
const client = { id: 'c', sequence: 2, lowest: 1, since: 8 }

const command = {
  session: 3,
  sequence: 5,
  lowest: 4,
  text: '{"add":1}',
  time: undefined,
  key: undefined,
  client: undefined,
  isStrict: false,
  isAmongDialects: false,
}

function sampleAt(level: number, name: string, value: Operation): Sample {
  return {
    name,
    value,
    encode: () => written((out) => writeAtLevel(level, value, out)),
    decode: (bytes) => readEntry(written((out) => out.bytes(bytes)))[0],
  }
}

type OfLevel1 = Extract<Operation, { type: 'open' | 'command' | 'fire' | 'performed' | 'digest' | 'upgrade' | 'raise' }>

const operations = valuesOf<OfLevel1>({
  open: [{ member: 'a', opening: 2 }],
  command: [
    command,
    { ...command, time: 1_893_456_000_000 },
    { ...command, time: 7, key, client },
    { ...command, isStrict: true, isAmongDialects: true },
  ],
  fire: [{ time: 1_893_456_000_000, isAmongDialects: true }],
  performed: [{ effect: 6 }],
  digest: [{ digest }],
  upgrade: [{ version: 2, time: 1_893_456_000_000, kind: 'sqlite' }],
  raise: [{ level: 1 }, { level: 2 }],
}).map(([name, value]) => sampleAt(1, name, value))

const notes = valuesOf<Note | InputsOperation>({
  votes: [{ voters: 3, rejected: [7], applied: [8] }],
  content: [{ index: 41, sum: 1, content: 2 }],
  compare: [
    { resetsSum: false, isUrgent: false },
    { resetsSum: true, isUrgent: false },
  ],
  inputs: [{ time: 5, seed: 'e1' }],
  clock: [
    { id: 3, time: undefined },
    { id: 3, time: 5 },
  ],
}).map(([name, value]) => sampleAt(1, `note ${name}`, value))

const detailed = { ...digest, details: { content: 2, extra: [null, 3], isCopy: true, isDisputed: false } }

const run = {
  basis: 41,
  version: 2,
  stamp: 2 ** 52 + 2,
  time: 7,
  outcome: '{"id":1}',
  writes: '"counts"\t"k"\t1\n',
  effects: [],
  requested: { timers: [], events: [] },
}

const runOfPages = {
  ...run,
  subject: { type: 'call', session: 3, sequence: 5, lowest: 4, key: undefined, client: undefined } as const,
  writes: '',
}

/** Every operation that has a plain encoding, as the newest level writes it. */
const plainOperations = valuesOf<PlainOperation>({
  run: [
    { ...run, subject: { type: 'call', session: 3, sequence: 5, lowest: 4, key: undefined, client: undefined } },
    { ...run, subject: { type: 'call', session: 3, sequence: 5, lowest: 4, key, client } },
    {
      ...run,
      subject: { type: 'timer', name: 't', time: 6, sum: 0x1234_5678 },
      effects: ['"mail"'],
      requested: { timers: ['t', { name: 'u', time: 9, value: '["expire"]', unchecked: '' }], events: ['"fired"'] },
    },
    { ...run, subject: { type: 'timer', name: 't', time: 6, sum: 0x1234_5678 }, rowSumChange: 0xfedc_ba98 },
    { ...runOfPages, pages: { parts: 0, bytes: Uint8Array.of(1, 2, 3) } },
    { ...runOfPages, subject: { ...runOfPages.subject, key, client }, pages: { parts: 5, bytes: new Uint8Array(0) } },
    // A forwarded write, and one that has changed no page.
    { ...runOfPages, maker: 'a', pages: { parts: 0, bytes: Uint8Array.of(1, 2, 3) } },
    { ...runOfPages, maker: 'a', rowSumChange: 0 },
    // A command that has drawn random numbers.
    { ...run, subject: { type: 'timer', name: 't', time: 6, sum: 0x1234_5678 }, rowSumChange: 0, seed: 'e1' },
  ],
  repeat: [{ command: { type: 'command', ...command, time: 7, key, isStrict: true } }],
  signedCommands: [{ text: 'c2ln\t{"sequence":1}\t["pay",5]', time: 7 }],
  orderedQueries: [{ text: 'c-1\t["balance"]\t[]' }],
  attemptTimers: [{ executor: 2 ** 52 + 1, names: ['t', 'u'] }],
  open: [{ member: 'a', opening: 2 }],
  inputs: [
    { time: 5, seed: 'e1' },
    { time: 5, seed: 'e1', lineage: 'c1/0' },
  ],
  command: [
    { ...command, isStrict: true },
    { ...command, time: 7, key, client, isStrict: true, isAmongDialects: true },
  ],
  fire: [{ time: 1_893_456_000_000, isAmongDialects: true }],
  performed: [{ effect: 6 }],
  digest: [{ digest: detailed }],
  upgrade: [
    { version: 2, time: 1_893_456_000_000, kind: 'sqlite' },
    { version: 2, time: 1_893_456_000_000, kind: 'sqlite', execution: 'leader' },
  ],
  lock: [
    { member: 'a', id: 2 ** 52 + 1, limit: 0, silence: 0 },
    { member: 'b', id: 2 ** 52 + 2, limit: 600_000, silence: 30_000 },
  ],
  beginLineage: [
    { lineage: { name: '20270101T120000Z-0123456789ab', origin: 'c0ffee/0' }, replaces: undefined },
    {
      lineage: { name: '20270102T120000Z-ba9876543210', origin: 'c0ffee/1' },
      replaces: '20270101T120000Z-0123456789ab',
    },
  ],
  unlock: [
    { member: 'a', id: 2 ** 52 + 1, stamp: undefined },
    { member: 'b', id: 2 ** 52 + 2, stamp: 2 ** 52 + 9 },
  ],
  part: [{ basis: 7, stamp: 2 ** 52 + 9, session: 3, position: 1, bytes: Uint8Array.of(1, 2, 3) }],
  setExecution: [
    { execution: 'leader', version: 2 },
    { execution: 'all', version: 2 },
  ],
  raise: [{ level: 3 }],
  fireInVersion: [{ version: 2, time: 1_893_456_000_000, isAmongDialects: true }],
  suspendTimers: [{ command: 'run' }],
  resumeTimers: [{ command: 'run' }],
  retryTimers: [{ names: ['t', 'u'] }],
  dropTimers: [{ names: ['t', 'u'] }],
  retainKeys: [{ retention: 1000, time: 7 }],
  votes: [{ voters: 3, rejected: [7], applied: [8] }],
  compare: [{ resetsSum: false, isUrgent: true }],
  clock: [
    { id: 3, time: undefined },
    { id: 3, time: 5 },
  ],
}).map(([name, value]) => sampleAt(newestLevel, `plain ${name}`, value))

const head: Head = {
  commands: 8,
  lastSession: 3,
  sessions: [
    {
      number: 3,
      member: 'a',
      opening: 2,
      lowest: 4,
      outcomes: [
        [4, thrown],
        [5, { type: 'forgotten' }],
      ],
    },
  ],
  lastEffect: 6,
  effects: [[6, { mail: 'ann' }]],
  digests: { next: 16, reports: [digest] },
  level: 0,
}

/** Both versions are written: version 1 for a machine without a version, and version 2 for the others. */
function snapshotFormat(name: string, first: Head): Format {
  const bytes = snapshotBytes(new MachineSnapshot(first, new PieceSource(['{"count":1}', '[2]'].values())))
  const value = { head: first, pieces: [{ count: 1 }, [2]] }
  return {
    name,
    version: Number(/"v":(\d+)/.exec(Buffer.from(bytes).toString())?.[1]),
    samples: [{ name: 'snapshot', value, encode: () => bytes, decode: (stored) => readSnapshot(stored) }],
  }
}

function emptySystem(): SystemState {
  return new SystemState({ isSaved: false, isByzantine: false, limits: systemLimits, seed: 0 })
}

/** A snapshot with one page of each kind. */
function formatWithPages(name: string, version: number, first: Head): Format {
  const system = emptySystem()
  system.keys.once(
    key,
    '{"add":1}',
    { clock: 0, rules: rulesAt(first.level) },
    { apply: () => ({ type: 'answer', answer: 5n }), conclude: (known) => known },
  )
  system.clients.once(client, 8, { apply: () => thrown, conclude: (known) => known })
  system.timers.schedule({ name: 't', time: 9, value: '["run"]', unchecked: '' })
  if (rulesAt(first.level).keptTimers) {
    system.timers.waiting.put({ name: 'w', time: 9, value: '["gone"]', unchecked: '' })
    system.timers.fail({ name: 'f', time: 5, value: '["run"]', unchecked: '' }, 6, thrown)
  }
  system.events.add('"added"', 7)
  const bytes = snapshotBytes(new MachineSnapshot(first, new PieceSource(['1'].values()), system.snapshot()))
  const decode = (stored: Uint8Array): unknown => {
    const loaded = emptySystem()
    return [readSnapshot(stored, loaded), loaded.sum]
  }
  const value = [{ head: first, pieces: [1] }, system.sum]
  return { name, version, samples: [{ name: 'snapshot', value, encode: () => bytes, decode }] }
}

function readSnapshot(bytes: Uint8Array, system = emptySystem()): unknown {
  let found: unknown
  const sink = new MachineSink(
    (first) => new PieceSink((pieces) => (found = { head: first, pieces })),
    (name, text) => system.load(name, text),
  )
  sink.write(bytes)
  sink.finish()
  return found
}

const rows = { accounts: '"ann"\t~{"cents":["n","5"]}\n"bö"\tnull\n', index: '[1,"a"]\ttrue\n' }

function writeTables(): Uint8Array {
  const trees = new Map<string, Tree>()
  for (const [name, page] of Object.entries(rows)) {
    const tree = new Tree()
    tree.append(page, page.split('\n').length - 1)
    trees.set(name, tree)
  }
  return snapshotBytes(new TablesSource(trees))
}

function readTables(bytes: Uint8Array): unknown {
  let found: unknown
  const sink = new TablesSink(
    () => new Tree(),
    (trees) => {
      found = Object.fromEntries([...trees].map(([name, tree]) => [name, tree.pages().join('')]))
    },
  )
  sink.write(bytes)
  sink.finish()
  return found
}

function outcomeFile(disk: Disk): OutcomeFile {
  return new OutcomeFile({ disk, checksum: crc32, log: { warn() {} } } as unknown as Ports, fail)
}

function fail(reason: Halt): never {
  throw new Malformed(reason.message)
}

export const formats: readonly Format[] = [
  // These operations store no version. A member halts at a kind that it does not know.
  {
    name: 'machine-operations',
    version: 1,
    isExtensible: true,
    samples: [...operations, ...notes, ...plainOperations],
  },
  snapshotFormat('machine-snapshot', head),
  snapshotFormat('versioned-machine-snapshot', { ...head, version: 3, clock: 1_893_456_000_000, kind: 'plain' }),
  formatWithPages('finalized-machine-snapshot', 3, { ...head, level: 1 }),
  formatWithPages('leveled-machine-snapshot', 4, {
    ...head,
    digests: { next: 16, reports: [detailed] },
    lineage: 'c1/0',
    keyRetention: { duration: 1000, since: 7 },
    level: 2,
  }),
  formatWithPages('founded-machine-snapshot', 4, {
    ...head,
    founding: { lineage: '0123456789abcdef0123456789abcdef', time: 1_893_456_000_000, level: 3 },
    level: 3,
  }),
  formatWithPages('agreed-time-machine-snapshot', 4, {
    ...head,
    agreedTime: { time: 7, reports: [{ voter: 'a', time: 9 }], isInherited: true },
    level: 3,
  }),
  {
    name: 'tables-snapshot',
    version: 1,
    samples: [{ name: 'snapshot', value: rows, encode: writeTables, decode: readTables }],
  },
  fileFormat(
    'outcomes',
    { outcomes: [undefined, 'applied', thrown, 'applied', undefined], overruled: 7, overruledAt: 41 },
    {
      write(disk) {
        const file = outcomeFile(disk)
        file.belongTo('disk-a')
        for (const number of [6, 7, 8]) file.set(number, number === 7 ? thrown : 'applied')
        file.markOverruled(7, 41)
        file.write()
      },
      read(disk, done) {
        const file = outcomeFile(disk)
        file.load((failure) => {
          if (failure !== undefined) fail(failure)
          file.belongTo('disk-a')
          const { overruled, overruledAt } = file
          done({ outcomes: [5, 6, 7, 8, 9].map((number) => file.get(number)), overruled, overruledAt })
        })
      },
    },
  ),
]
