import { messageOf } from '../../core/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Bottleneck } from './bottlenecks.ts'
import type { Duration } from './draws.ts'
import type { Fault, LastingFault, Slowdown } from './faults.ts'
import type { Strike } from './strikes.ts'
import type { Deviation } from '../virtual/virtual-link.ts'

/** A value that can be written as JSON. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json }

/** A client operation in a plan. A client has one operation in flight at a time, so it may be sent later than `at`. */
export interface ClientOperation {
  readonly at: Milliseconds
  readonly client: string
  /** The node that receives the operation. */
  readonly node: NodeId
  /** A JSON value that the subject understands. */
  readonly operation: unknown
}

/** An admin operation in a plan, such as a membership change or a leadership transfer. It is submitted only once. */
export interface AdminOperation {
  readonly at: Milliseconds
  /** The first of these that is up gets the operation. */
  readonly nodes: readonly NodeId[]
  /** A name chosen by the subject, under which successful operations are counted. */
  readonly type: string
  /** New machines with empty disks. Each starts `after` milliseconds later, or never if that is null. */
  readonly newcomers: readonly { readonly id: NodeId; readonly after: Milliseconds | null }[]
  /** A JSON value that the subject understands. */
  readonly operation: unknown
}

/**
 * A whole simulated run as JSON data. It lists all operations and faults, and everything else derives from `seed`, with
 * a separate random stream for each purpose. A run can therefore be replayed, or shrunk by editing its plan. `drawPlan`
 * generates a plan for a subject, which is the system under test, and `simulate` runs it.
 */
export interface Plan {
  /** The subject's name. */
  readonly protocol: string
  readonly seed: number
  readonly nodes: readonly NodeId[]
  /** The subject's settings for this run, such as timeouts and sizes, as a JSON value. */
  readonly settings: unknown
  /** The time that a message takes. */
  readonly latency: Duration
  /** The time that a disk operation other than a sync takes. */
  readonly diskTime: Duration
  /** The time that a disk sync takes. */
  readonly syncTime: Duration
  /** The links, disks and state machines that are slower than the times above. Default: none. */
  readonly bottlenecks?: readonly Bottleneck[]
  /** The initial reading of each node's clock, in milliseconds. */
  readonly skew: Readonly<Record<NodeId, Milliseconds>>
  readonly operations: readonly ClientOperation[]
  readonly faults: readonly Fault[]
  /** @internal Scripted faults that wait for an event, such as "crash the next leader at once". Default: none. */
  readonly strikes?: readonly Strike[]
  /** The admin operations. */
  readonly errands: readonly AdminOperation[]
  /** Individual messages that are lost, duplicated or corrupted. Empty unless the plan was shrunk or edited. */
  readonly deviations: readonly Deviation[]
  /** How long faults and clients are active, in milliseconds. */
  readonly duration: Milliseconds
  /**
   * The liveness timeout. After `duration`, a quorum of nodes (the core) is healed, and must make progress within this
   * many milliseconds. With 0, only safety is checked.
   */
  readonly patience: Milliseconds
  /**
   * Lasting faults, each for a different member. They are injected after the liveness check has passed and the cluster
   * has healed. Only a minority of the members is hit, and any further faults in the list are ignored. The majority
   * must keep making progress.
   */
  readonly outage?: readonly LastingFault[]
  /** Slow disks for all nodes, after the liveness check and any outage. The cluster must keep serving. */
  readonly slowdown?: Slowdown | undefined
  /**
   * Set by `readArtefact` if the plan comes from a replay file of one of these older formats. The members then have the
   * default settings of the release that wrote the file, so that the run can be reproduced.
   */
  readonly fromVersion?: 2 | 3
}

/** The replay file format's version. Increase it whenever an older reader would misread a file. */
export const artefactVersion = 5

/**
 * The contents of a replay file, which the API calls an artefact: the plan of a failed run, and the result that a
 * replay should reproduce.
 */
export interface Artefact {
  readonly synod: 'artefact'
  /**
   * Version 2 has no `outage` in its plan, version 3 has no `bottlenecks`, and version 4 has no `strikes` or
   * `slowdown`.
   */
  readonly version: 2 | 3 | 4 | typeof artefactVersion
  readonly plan: Plan
  /** The violation that the run ended with. */
  readonly violation: { readonly invariant: string; readonly message: string } | undefined
  /** The run's trace hash, which shows whether a replay took the same course. */
  readonly trace: string
}

/** Thrown by `readArtefact` if the text is not a replay file, or has an unsupported version. */
export class ArtefactUnreadable extends Error {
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
  if (version !== artefactVersion && version !== 2 && version !== 3 && version !== 4) {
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
