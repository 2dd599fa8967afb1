import type { RandomState } from '../../../core/index.ts'
import type { Limits } from '../../../libsql/hrana/limits.ts'
import type { HttpSettings } from '../../../libsql/http-options.ts'
import { chance, Draws, pick } from '../../../simulator/index.ts'
import { kindOfRun } from '../kinds.ts'

/** What the callers at the URL do in one run, and what happens to their messages. */
export interface UrlPlan {
  /** The clients that send any request, each at its own pace. */
  readonly clients: Population
  /** The clients that send single statements and batches, all at the same instant. */
  readonly crowd: Population
  /** Whether one more caller uses the members' embedded clients. It also changes the schema. */
  readonly hasEmbeddedCaller: boolean
  /** Whether one more client downloads dumps. */
  readonly hasDumps: boolean
  /** Whether two more clients write with the protocol's version 1. */
  readonly hasFirstVersion: boolean
  /** These replace the default limits throughout. They may delay a message, but must not make it fail. */
  readonly pacingLimits: Partial<Limits>
  /** These replace the default limits during the faults. */
  readonly strictLimits: Partial<Limits>
  readonly errors: HttpSettings['errors']
  readonly hasTokens: boolean
  /** On average, one stream in this many has the read-only token or the migration token. */
  readonly streamsPerSpecialToken: number
  /** How many messages in a thousand meet each mishap during the faults. */
  readonly mishaps: Readonly<Record<Mishap, number>>
  /** Whether the schema has a deferred foreign key. It keeps the writes of a group from sharing a SQLite transaction. */
  readonly hasDeferredKey: boolean
  /** The copy of the table that clients rebuild. Its name may reveal that it is one, or only its rows. */
  readonly copyName: string
}

export interface Population {
  readonly count: number
  /** Each stream chooses one of these, so the rare statements of one kind also meet within a stream. */
  readonly mixes: readonly Mix[]
}

/** How often a client chooses each kind of request, and of statement. */
export interface Mix {
  readonly requests: Readonly<Record<RequestKind, number>>
  readonly statements: Readonly<Record<StatementKind, number>>
}

const usualMishaps = {
  'lost request': 10,
  'lost response': 15,
  delay: 15,
  repetition: 40,
  departure: 30,
  crash: 4,
  'broken tunnel': 20,
  'stalled tunnel': 4,
  'long pause': 8,
  'slow download': 60,
}

const usualRequests = {
  statement: 12,
  'atomic batch': 2,
  'irregular transaction': 3,
  'plain batch': 3,
  'conditional batch': 2,
  script: 3,
  'stored text': 3,
  description: 1,
  autocommit: 1,
  rebuild: 2,
}

const usualStatements = {
  'short append': 7,
  'slow append': 3,
  read: 4,
  begin: 6,
  savepoint: 3,
  failure: 2,
  update: 2,
  counters: 3,
  setting: 3,
  'temporary table': 1,
  values: 2,
}

export type Mishap = keyof typeof usualMishaps
export type RequestKind = keyof typeof usualRequests
export type StatementKind = keyof typeof usualStatements

/** A crowd leaves no transaction open, because its writes could then neither share a commit nor be forwarded. */
const crowdMix: Mix = {
  requests: { ...zeroed(usualRequests), statement: 12, 'atomic batch': 4 },
  statements: { ...usualStatements, 'slow append': 1, read: 1, begin: 0, savepoint: 0, setting: 5, values: 1 },
}

/** Returns undefined for the seeds of other runs. */
export function urlPlanOf(seed: number): UrlPlan | undefined {
  if (kindOfRun(seed) !== 'url') return undefined

  const stream = new Draws(seed).for('url')
  const hasCrowd = chance(stream, 0.45)
  const strictLimits = drawStrictLimits(stream)

  // If a script reached this limit, its transaction would go on, and the client could not tell which statements it has.
  const script = strictLimits.transactionBytes === undefined ? usualRequests.script : 0
  const mix = { requests: { ...usualRequests, script }, statements: usualStatements }

  return {
    clients: { count: pick(stream, hasCrowd ? [0, 0, 2] : [3, 6, 12]), mixes: drawMixes(stream, mix) },
    crowd: { count: hasCrowd ? pick(stream, [6, 20, 80]) : 0, mixes: drawMixes(stream, crowdMix) },
    hasEmbeddedCaller: chance(stream, 0.3),
    pacingLimits: drawPacingLimits(stream),
    strictLimits,
    errors: pick(stream, ['synod', 'sqld'] as const),
    hasTokens: chance(stream, 0.6),
    streamsPerSpecialToken: pick(stream, [2, 5, 10]),
    mishaps: drawWeights(stream, usualMishaps),
    hasDeferredKey: chance(stream, 0.5),
    copyName: pick(stream, ['new_posts', 'articles']),
    hasDumps: chance(stream, 0.5),
    hasFirstVersion: chance(stream, 0.75),
  }
}

function drawMixes(stream: RandomState, usual: Mix): Mix[] {
  return Array.from({ length: pick(stream, [1, 4, 8]) }, () => drawMix(stream, usual))
}

function drawMix(stream: RandomState, usual: Mix): Mix {
  const requests = drawWeights(stream, usual.requests)
  const statements = drawWeights(stream, usual.statements)

  // Only the ledger shows what was applied, so every mix writes to it.
  requests.statement ||= usual.requests.statement
  statements['short append'] ||= usual.statements['short append']
  return { requests, statements }
}

/** Switches some kinds off, and lets a few dominate. */
function drawWeights<Kind extends string>(stream: RandomState, usual: Record<Kind, number>): Record<Kind, number> {
  const weights = { ...usual }
  for (const kind in usual) weights[kind] = usual[kind] * pick(stream, [0, 0, 1, 1, 1, 8])
  return weights
}

function zeroed<Kind extends string>(usual: Record<Kind, number>): Record<Kind, number> {
  const weights = { ...usual }
  for (const kind in usual) weights[kind] = 0
  return weights
}

function drawPacingLimits(stream: RandomState): Partial<Limits> {
  // A message with one statement costs about 4,000 bytes, and a long batch ten times as much.
  const smallBudget = {
    budgetBytes: pick(stream, [10_000, 50_000, 300_000]),
    smallMessageBytes: pick(stream, [0, 6000, 6000, 20_000]),
  }

  return {
    ...(chance(stream, 0.5) && smallBudget),
    ...sometimes(stream, 'partBytes', [50, 500]),
    ...sometimes(stream, 'statementsPerSlice', [1, 3]),
  }
}

function drawStrictLimits(stream: RandomState): Partial<Limits> {
  return {
    ...sometimes(stream, 'idleMs', [20, 500]),
    ...sometimes(stream, 'keptStreams', [1, 2, 4]),
    ...sometimes(stream, 'responseBytes', [1000, 4000]),
    ...sometimes(stream, 'requestCost', [20_000, 50_000]),
    ...sometimes(stream, 'transactionBytes', [2000, 6000]),
    ...sometimes(stream, 'storedTexts', [1, 3]),
    ...sometimes(stream, 'storedSqlLength', [200, 1000]),
    // With the defaults, these two would never act in a run of some seconds.
    idleMsUnderPressure: pick(stream, [0, 20, 200]),
    ownerSilenceMs: pick(stream, [1000, 2000]),
  }
}

function sometimes(stream: RandomState, name: keyof Limits, values: readonly number[]): Partial<Limits> {
  return chance(stream, 0.3) ? { [name]: pick(stream, values) } : {}
}

export function urlPlanText({ clients, crowd, pacingLimits, strictLimits }: UrlPlan): string {
  const limits = Object.entries({ ...pacingLimits, ...strictLimits }).map(([name, value]) => `${name} ${value}`)
  return `${clients.count} clients and a crowd of ${crowd.count} at the URL, with ${limits.join(', ')}`
}
