import type { RandomState } from 'synod/internal/core'
import type { Limits } from '../../../../../packages/synod/src/libsql/hrana/limits.ts'
import type { HttpSettings } from '../../../../../packages/synod/src/libsql/hrana/http-options.ts'
import { chance, Draws, pick } from 'synod/internal/simulator'
import { drawWeights, type Weights } from '../../weights.ts'
import { kindOfRun } from '../kinds.ts'

/** What the callers at the URL do in one run, and what happens to their messages. */
export interface UrlPlan {
  /** Whether only the messages meet mishaps. Far more of them then get to run, for the same CPU time. */
  readonly isClusterHealthy: boolean
  /** Whether slow downloads take each member's memory more than half of the time, while the clients ask for large results. */
  readonly isMemoryScarce: boolean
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
}

export interface Population {
  readonly count: number
  /** Each stream chooses one of these, so the rare statements of one kind also meet within a stream. */
  readonly mixes: readonly Mix[]
}

/** How often a client chooses each kind of request, and of statement. */
export interface Mix {
  readonly requests: Weights<RequestKind>
  readonly statements: Weights<StatementKind>
  /** Whether the client stores BEGIN and COMMIT at once, as a driver does that prepares every statement. */
  readonly storesControls: boolean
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
  beginning: 6,
  'atomic batch': 2,
  'irregular transaction': 3,
  'plain batch': 3,
  'conditional batch': 2,
  script: 4,
  'failing transaction': 3,
  'stored text': 3,
  description: 1,
  autocommit: 1,
  rebuild: 2,
}

const usualStatements = {
  'short append': 7,
  'slow append': 3,
  'large append': 2,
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
  requests: { statement: 12, 'atomic batch': 4 },
  statements: {
    ...without(usualStatements, 'begin', 'savepoint'),
    'slow append': 1,
    'large append': 4,
    read: 1,
    setting: 5,
    values: 1,
  },
  storesControls: false,
}

const mixForScarceMemory: Mix = {
  requests: { statement: 12, 'atomic batch': 8, script: 8, 'plain batch': 3, description: 1, beginning: 1 },
  statements: { 'short append': 3, 'large append': 8, counters: 3, 'temporary table': 8, values: 2, setting: 1 },
  storesControls: false,
}

/** A dominant kind then makes up about a quarter of a mix. */
const dominantWeight = 16

/** Returns undefined for the seeds of other runs. */
export function urlPlanOf(seed: number): UrlPlan | undefined {
  const kind = kindOfRun(seed)
  const stream = new Draws(seed).for('url')

  if (kind === 'url') return drawPlan(stream, { isClusterHealthy: false })
  if (kind === 'streams') return drawPlan(stream, { isClusterHealthy: true })
  return kind === 'scarce memory' ? drawPlanOfScarceMemory(stream) : undefined
}

function drawPlanOfScarceMemory(stream: RandomState): UrlPlan {
  const plan = drawPlan(stream, { isClusterHealthy: true })

  return {
    ...plan,
    isMemoryScarce: true,
    clients: { count: 6, mixes: drawMixes(stream, mixForScarceMemory) },
    hasDumps: false,
    // A statement waits and runs again only if its message has been admitted, as a small one always is.
    pacingLimits: { ...plan.pacingLimits, smallMessageBytes: pick(stream, [6000, 30_000, 30_000]) },
    strictLimits: { responseBytes: 4000, ownerSilenceMs: 2000 },
  }
}

function drawPlan(stream: RandomState, { isClusterHealthy }: Pick<UrlPlan, 'isClusterHealthy'>): UrlPlan {
  const hasCrowd = !isClusterHealthy && chance(stream, 0.65)
  const strictLimits = drawStrictLimits(stream)

  // If a script reached this limit, its transaction would go on, and the client could not tell which statements it has.
  const hasScripts = strictLimits.transactionBytes === undefined
  const requests = hasScripts ? usualRequests : without(usualRequests, 'script', 'failing transaction')
  const mix = { requests, statements: usualStatements, storesControls: true }

  // Many clients would mostly wait for each other's transactions.
  const clientCounts = isClusterHealthy ? [3, 4, 6] : [3, 6, 12]

  return {
    isClusterHealthy,
    isMemoryScarce: false,
    clients: { count: pick(stream, hasCrowd ? [0, 0, 2] : clientCounts), mixes: drawMixes(stream, mix) },
    crowd: { count: hasCrowd ? pick(stream, [6, 20, 40, 80]) : 0, mixes: drawMixes(stream, crowdMix) },
    hasEmbeddedCaller: !isClusterHealthy && chance(stream, 0.3),
    pacingLimits: drawPacingLimits(stream),
    strictLimits,
    errors: pick(stream, ['synod', 'sqld'] as const),
    hasTokens: chance(stream, 0.6),
    streamsPerSpecialToken: pick(stream, [2, 5, 10]),
    mishaps: drawMishaps(stream),
    hasDeferredKey: chance(stream, hasCrowd ? 0.4 : 0.75),
    hasDumps: chance(stream, 0.5),
    hasFirstVersion: !isClusterHealthy && chance(stream, 0.75),
  }
}

function drawMixes(stream: RandomState, usual: Mix): Mix[] {
  return Array.from({ length: pick(stream, [2, 8, 16]) }, () => drawMix(stream, usual))
}

function drawMix(stream: RandomState, usual: Mix): Mix {
  const requests = drawWeights(stream, usual.requests, dominantWeight)
  const statements = drawWeights(stream, usual.statements, dominantWeight)

  // Only the ledger shows what was applied, so every mix writes to it.
  return {
    requests: { statement: usualRequests.statement, ...requests },
    statements: { 'short append': usualStatements['short append'], ...statements },
    storesControls: usual.storesControls && chance(stream, 0.4),
  }
}

/** Switches some mishaps off, and makes a few frequent. */
function drawMishaps(stream: RandomState): Record<Mishap, number> {
  const mishaps = { ...usualMishaps }
  for (const mishap of Object.keys(mishaps) as Mishap[]) mishaps[mishap] *= pick(stream, [0, 0, 1, 1, 1, 8])
  return mishaps
}

function without<Kind extends string>(weights: Weights<Kind>, ...kinds: NoInfer<Kind>[]): Weights<Kind> {
  const remaining = Object.entries(weights).filter(([kind]) => !kinds.includes(kind as Kind))
  return Object.fromEntries(remaining) as Weights<Kind>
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
    ...(chance(stream, 0.5) && { responseBytes: pick(stream, [1000, 1000, 4000]) }),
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

export function urlPlanText({ clients, crowd, isMemoryScarce, pacingLimits, strictLimits }: UrlPlan): string {
  const limits = Object.entries({ ...pacingLimits, ...strictLimits }).map(([name, value]) => `${name} ${value}`)
  if (isMemoryScarce) limits.unshift('scarce memory')

  return `${clients.count} clients and a crowd of ${crowd.count} at the URL, with ${limits.join(', ')}`
}
