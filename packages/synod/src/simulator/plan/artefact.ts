import { messageOf, recognizeInAllCopies } from '../../core/index.ts'
import type { Plan } from './plan.ts'

// Writes and reads replay files, which the API calls artefacts. Each is one JSON object with the plan of a failed run.

/** The replay file format's version. Increase it whenever an older reader would misread a file. */
export const artefactVersion = 8

const readableVersions: ReadonlySet<unknown> = new Set([2, 3, 4, 5, 6, 7, artefactVersion])

/**
 * The contents of a replay file, which the API calls an artefact: the plan of a failed run, and the result that a
 * replay should reproduce.
 */
export interface Artefact {
  readonly synod: 'artefact'
  /**
   * Version 2 has no `outage` in its plan, version 3 has no `bottlenecks`, version 4 has no `strikes` or
   * `slowdown`, version 5 has no `contests` or `restores`, version 6 has no `reliableLinks` or late messages, and
   * version 7 has no crashes with `messages`.
   */
  readonly version: 2 | 3 | 4 | 5 | 6 | 7 | typeof artefactVersion
  readonly plan: Plan
  /** The violation that the run ended with. */
  readonly violation: { readonly invariant: string; readonly message: string } | undefined
  /** The run's trace hash, which shows whether a replay took the same course. */
  readonly trace: string
}

/** Thrown by `readArtefact` if the text is not a replay file, or has an unsupported version. */
export class ArtefactUnreadable extends Error {
  static {
    recognizeInAllCopies(this, 'ArtefactUnreadable')
  }

  override readonly name = 'ArtefactUnreadable'
}

/** Returns the text of a replay file, which `readArtefact` reads. */
export function writeArtefact(artefact: Omit<Artefact, 'synod' | 'version'>): string {
  const { plan, violation, trace } = artefact
  // The JSON is assembled by hand, so that the long lists come last and have one item on each line.
  const { operations, faults, errands, deviations, bottlenecks, strikes, ...otherFields } = plan

  const headerFields = fieldsJson({ synod: 'artefact', version: artefactVersion, violation, trace })
  const bottlenecksField = bottlenecks === undefined ? '' : `\n  "bottlenecks":${listJson(bottlenecks)},`
  const strikesField = strikes === undefined ? '' : `\n  "strikes":${listJson(strikes)},`
  return `{${headerFields},"plan":{${fieldsJson(otherFields)},${bottlenecksField}${strikesField}
  "faults":${listJson(faults)},
  "errands":${listJson(errands)},
  "operations":${listJson(operations)},
  "deviations":${listJson(deviations)}
}}\n`
}

/** Returns an object's JSON without its braces. */
function fieldsJson(fields: object): string {
  return JSON.stringify(fields).slice(1, -1)
}

/** Puts each item on a line of its own, for readers and for diff tools. */
function listJson(items: readonly unknown[]): string {
  if (items.length === 0) return '[]'

  const lines = items.map((item) => `    ${JSON.stringify(item)}`)
  return `[\n${lines.join(',\n')}\n  ]`
}

/** Parses a replay file. Throws `ArtefactUnreadable` if it is malformed or has an unsupported version. */
export function readArtefact(text: string): Artefact {
  let artefact: unknown
  try {
    artefact = JSON.parse(text)
  } catch (error) {
    throw new ArtefactUnreadable(`not JSON: ${messageOf(error)}`)
  }

  const found = isRecord(artefact) ? artefact : {}
  if (found['synod'] !== 'artefact')
    throw new ArtefactUnreadable('not a replay file: it does not begin with {"synod":"artefact", …')
  const { version } = found
  if (!readableVersions.has(version)) {
    throw new ArtefactUnreadable(
      `the file has format version ${JSON.stringify(version)}, but this release uses version ${artefactVersion}: ` +
        'replay it with the release that wrote it',
    )
  }

  const { plan, violation, trace } = found
  const isValidViolation =
    isRecord(violation) && typeof violation['invariant'] === 'string' && typeof violation['message'] === 'string'
  if (violation !== undefined && !isValidViolation)
    throw new ArtefactUnreadable('violation should have an invariant and a message')
  if (typeof trace !== 'string') throw new ArtefactUnreadable('trace should be a string')

  if (!isRecord(plan)) throw new ArtefactUnreadable('the file has no plan')
  for (const [name, expected] of Object.entries(planFieldTypes)) {
    const value = plan[name]
    const actual = Array.isArray(value) ? 'array' : typeof value
    if (actual !== expected) throw new ArtefactUnreadable(`plan.${name} should be of type ${expected}, not ${actual}`)
  }

  const read = artefact as Artefact
  // Plans of these versions rely on the default settings of the release that wrote them. See `Plan.fromVersion`.
  const needsOldDefaults = version === 2 || version === 3
  return needsOldDefaults ? { ...read, plan: { ...read.plan, fromVersion: version } } : read
}

/** The type of each field that every plan has. */
const planFieldTypes = {
  protocol: 'string',
  seed: 'number',
  nodes: 'array',
  settings: 'object',
  latency: 'object',
  diskTime: 'object',
  syncTime: 'object',
  skew: 'object',
  operations: 'array',
  faults: 'array',
  errands: 'array',
  deviations: 'array',
  duration: 'number',
  patience: 'number',
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
