import { crc32, Malformed, type Disk, type Halt, type Ports } from '../../../packages/synod/src/core/index.ts'
import {
  noteOperation,
  notesIn,
  readOperation,
  writeOperation,
  type Operation,
} from '../../../packages/synod/src/machine/index.ts'
import { TablesSink, TablesSource } from '../../../packages/synod/src/machine/collections/table-snapshot.ts'
import { Tree } from '../../../packages/synod/src/machine/collections/tree.ts'
import type { Note } from '../../../packages/synod/src/machine/notes.ts'
import { OutcomeFile } from '../../../packages/synod/src/machine/outcome-file.ts'
import { PieceSink, PieceSource } from '../../../packages/synod/src/machine/pieces.ts'
import { MachineSink, MachineSnapshot, type Head } from '../../../packages/synod/src/machine/snapshot.ts'
import { systemLimits } from '../../../packages/synod/src/machine/system/limits.ts'
import { SystemState } from '../../../packages/synod/src/machine/system/system-state.ts'
import { fileFormat } from '../file-format.ts'
import { snapshotBytes, valuesOf, written, type Format, type Sample } from '../format.ts'

const digest = { member: 'a', index: 41, sum: 0x1234_5678, length: 99 }
const thrown = { type: 'thrown', name: 'RangeError', message: 'too large' } as const
const key = { name: 'k', fingerprint: 99, time: 7, retention: 1000 }
const client = { id: 'c', sequence: 2, lowest: 1, since: 8 }

const operations = valuesOf<Operation>({
  open: [{ member: 'a', opening: 2 }],
  command: [
    { session: 3, sequence: 5, lowest: 4, text: '{"add":1}' },
    { session: 3, sequence: 5, lowest: 4, text: '{"add":1}', time: 1_893_456_000_000 },
    { session: 3, sequence: 5, lowest: 4, text: '{"add":1}', time: 7, key, client },
  ],
  fire: [{ time: 1_893_456_000_000, isAmongDialects: true }],
  performed: [{ effect: 6 }],
  digest: [{ digest }],
  upgrade: [{ version: 2, time: 1_893_456_000_000, kind: 'sqlite' }],
  finalize: [{}],
}).map(([name, value]): Sample => ({
  name,
  value,
  encode: () => written((out) => writeOperation(value, out)),
  decode: readOperation,
}))

const notes = valuesOf<Note>({
  votes: [{ voters: 3, rejected: [7], applied: [8] }],
  content: [{ index: 41, sum: 1, content: 2 }],
  compare: [{}],
  inputs: [{ time: 5, seed: 'e1' }],
  clock: [{ id: 3 }, { id: 3, time: 5 }],
}).map(([name, value]): Sample => ({
  name: `note ${name}`,
  value,
  encode: () => written((out) => writeOperation(noteOperation(value), out)),
  decode: (bytes) => notesIn(written((out) => out.bytes(bytes)))[0],
}))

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

/** Version 3, with one page of each kind. */
function finalizedFormat(): Format {
  const system = emptySystem()
  system.keys.once(key, '{"add":1}', 0, { apply: () => ({ type: 'answer', answer: 5n }), conclude: (known) => known })
  system.clients.once(client, 8, { apply: () => thrown, conclude: (known) => known })
  system.timers.put({ name: 't', time: 9, value: '["run"]', unchecked: '' })
  system.events.add('"added"', 7)
  const first = { ...head, finalized: true } as const
  const bytes = snapshotBytes(new MachineSnapshot(first, new PieceSource(['1'].values()), system.snapshot()))
  const decode = (stored: Uint8Array): unknown => {
    const loaded = emptySystem()
    return [readSnapshot(stored, loaded), loaded.sum]
  }
  const value = [{ head: first, pieces: [1] }, system.sum]
  return {
    name: 'finalized-machine-snapshot',
    version: 3,
    samples: [{ name: 'snapshot', value, encode: () => bytes, decode }],
  }
}

function readSnapshot(bytes: Uint8Array, system = emptySystem()): unknown {
  let found: unknown
  const sink = new MachineSink(
    (first) => new PieceSink((pieces) => (found = { head: { ...first, v: undefined }, pieces })),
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
  const sink = new TablesSink((trees) => {
    found = Object.fromEntries([...trees].map(([name, tree]) => [name, tree.pages().join('')]))
  })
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
  { name: 'machine-operations', version: 1, isExtensible: true, samples: [...operations, ...notes] },
  snapshotFormat('machine-snapshot', head),
  snapshotFormat('versioned-machine-snapshot', { ...head, version: 3, clock: 1_893_456_000_000, kind: 'plain' }),
  finalizedFormat(),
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
        for (const command of [6, 7, 8]) file.set(command, command === 7 ? thrown : 'applied')
        file.markOverruled(7, 41)
        file.write()
      },
      read(disk, done) {
        const file = outcomeFile(disk)
        file.load((failure) => {
          if (failure !== undefined) fail(failure)
          file.belongTo('disk-a')
          const { overruled, overruledAt } = file
          done({ outcomes: [5, 6, 7, 8, 9].map((command) => file.get(command)), overruled, overruledAt })
        })
      },
    },
  ),
]
