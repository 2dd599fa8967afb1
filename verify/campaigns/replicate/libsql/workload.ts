import { present } from 'synod/internal/core'
import { weightedNames, type Weights } from '../weights.ts'
import { chooseFrom, recordCall, type Caller, type EmbeddedCaller, type Program } from './caller.ts'
import { useCounters, useTemporaryTable } from './connection-state.ts'
import type { Call } from './history.ts'
import { leaveAmongOthers } from './leaving-callers.ts'
import { batch, failingBatch, failingWrite, migrate, recordRead, write } from './lone-calls.ts'
import { batchWithUnsafeInteger, failingShortBatch, shortBatch, shortWrite, writeWithLongResult } from './lone-calls.ts'
import { pipelineAnyCalls, pipelineLongCalls, pipelineReadsAndTransactions, pipelineShortCalls } from './pipeline.ts'
import * as sqlControl from './sql-control.ts'
import { writeBesideOwnTransaction } from './stray-write.ts'
import * as transactions from './transactions.ts'
import { inTransaction, recordReadTransaction } from './transactions.ts'

/** One kind of activity. It makes one or more calls, and records them. */
type Activity<Who> = (caller: Who, id: string) => Promise<unknown>

/** The activities to choose from. Each occurs in proportion to its frequency. */
export type Mix<Who = Caller> = readonly Activity<Who>[]

/** These kinds of call may be rejected by their own fault: they reach the time limit, leave, or write after a stale read. */
export const riskyKinds: readonly string[] = [
  'slow',
  'forget',
  'stray write',
  'left write',
  'write in a read transaction',
]

/** Long enough for other members to commit meanwhile. */
const readTransactionMsMax = 150

function call(kind: string, program: Program): Activity<Caller> {
  return async (caller, id) => recordCall(caller, { id, kind }, program)
}

/** SQL's BEGIN takes over its client, so such an activity cannot share one with the other callers. */
function onOwnClient(activity: Activity<sqlControl.SoleCaller>): Activity<EmbeddedCaller> {
  return async (caller, id) => caller.borrowClient(async (client) => activity({ ...caller, client }, id))
}

/** Reads between two writes, without awaiting any. If `isOrdered`, the read must see the first, and not the second. */
function readBetween(program: Program, { isOrdered }: { isOrdered: boolean }): Activity<Caller> {
  return async (caller, id) => {
    const laterId = `${id} later write`
    // A local read does not wait for a write that lacks a quorum.
    const follows = caller.readsLocally ? undefined : id
    const order = isOrdered && { follows, precedes: laterId }

    await Promise.all([
      recordCall(caller, { id, kind: 'write' }, program),
      recordRead(caller, { id: `${id} read`, ...order }),
      recordCall(caller, { id: laterId, kind: 'write', follows: id }, program),
    ])
  }
}

/** Makes several single writes without awaiting any. They share a run, which one that fails must not spoil. */
function writeAtOnce(succeeding: Program, failing: Program): Activity<Caller> {
  return async (caller, id) => {
    const writes: Promise<Call>[] = []
    let order = {}

    // Now and then, they are more than one group takes.
    const count = caller.choose(40) === 0 ? 60 + caller.choose(20) : 2 + caller.choose(4)
    for (let left = count; left > 0; left--) {
      const label = { id: `${id} write ${writes.length}`, ...order }
      const fails = caller.choose(6) === 0

      writes.push(
        recordCall(caller, { ...label, kind: fails ? 'failing write' : 'write' }, fails ? failing : succeeding),
      )
      if (!fails) order = { follows: label.id }
    }
    await Promise.all(writes)
  }
}

/** Any caller can do these. */
const commonActivities = {
  read: async (caller: Caller, id: string): Promise<Call> => recordRead(caller, { id }),
  'read transaction': async (caller: Caller, id: string): Promise<Call> =>
    recordReadTransaction(caller, id, async () => caller.sleep(caller.choose(readTransactionMsMax))),

  'short write': call('write', shortWrite),
  'short batch': call('batch', shortBatch),
  'short writes at once': writeAtOnce(shortWrite, failingShortBatch),
  'failing short batch': call('failing batch', failingShortBatch),
  'long result': call('write', writeWithLongResult),
  'read between short writes': readBetween(shortWrite, { isOrdered: true }),

  write: call('write', write),
  'writes at once': writeAtOnce(write, failingWrite),
  batch: call('batch', batch),
  migrate: call('migrate', migrate),
  'failing write': call('failing write', failingWrite),
  'failing batch': call('failing batch', failingBatch),
  'read between writes': readBetween(write, { isOrdered: true }),
  'unordered read between writes': readBetween(write, { isOrdered: false }),

  increment: call('increment', inTransaction(transactions.increment)),
  detours: call('detours', inTransaction(transactions.incrementAfterDetours, 'deferred')),
  'around a read': call('around a read', inTransaction(transactions.incrementAroundRead)),
  blind: call('blind', inTransaction(transactions.writeBlindly)),
  schema: call('schema', inTransaction(transactions.changeSchema)),
  'write in a read transaction': call('write in a read transaction', inTransaction(transactions.increment, 'read')),
  rollback: call('rollback', inTransaction(transactions.rollBack)),
  'or rollback': call('or rollback', inTransaction(transactions.rollBackOnConflict)),
  abandon: call('abandon', inTransaction(transactions.abandon)),
  slow: call('slow', inTransaction(transactions.incrementSlowly)),
  forget: call('forget', inTransaction(transactions.forget)),
}

const activities = {
  ...commonActivities,
  script: onOwnClient(sqlControl.sendScript),
  'script of two transactions': onOwnClient(sqlControl.sendTwoTransactions),
  'failing transaction': call('failing transaction', inTransaction(transactions.failWithoutLooking)),
  'unsafe integer': call('failing batch', batchWithUnsafeInteger),
  'short pipeline': pipelineShortCalls,
  'short pipeline on its own client': onOwnClient(pipelineShortCalls),
  'long pipeline': pipelineLongCalls,
  'pipeline of reads and transactions': pipelineReadsAndTransactions,
  pipeline: pipelineAnyCalls,
  'stray write': writeBesideOwnTransaction,
  'leaving caller': leaveAmongOthers,
  counters: useCounters,
  'temporary table': useTemporaryTable,
  'BEGIN as SQL': onOwnClient(sqlControl.beginAsSql),
  'BEGIN without waiting': onOwnClient(sqlControl.beginWithoutWaiting),
}

/** A member forwards its writes only while all that wait are of these kinds. */
const shortWrites = { 'short write': 6, 'short batch': 3, 'short writes at once': 2, 'failing short batch': 1 }
const manyShortWrites = { 'short write': 18, 'short batch': 9, 'short writes at once': 6, 'failing short batch': 3 }
const otherWrites = { write: 8, 'writes at once': 3, batch: 5, migrate: 1, 'failing write': 4, 'failing batch': 3 }
const unusualShortCalls = {
  'long result': 3,
  'unsafe integer': 3,
  'short pipeline': 16,
  'leaving caller': 4,
  counters: 4,
  'temporary table': 3,
}
const scripts = { script: 4, 'script of two transactions': 4 }

const loneCalls = { read: 16, ...shortWrites, ...otherWrites }
const lone = { ...loneCalls, 'read between writes': 12 }
const shortAndLone = { read: 16, ...manyShortWrites, 'read between short writes': 16 }
// The other members forward their writes while one has the lock for a transaction or a slow write.
const short = { ...shortAndLone, 'read between short writes': 8, 'read transaction': 6, increment: 3, write: 2 }

const interactive = {
  increment: 14,
  detours: 6,
  'around a read': 4,
  blind: 8,
  schema: 6,
  'read transaction': 6,
  'write in a read transaction': 2,
  rollback: 10,
  'or rollback': 2,
  abandon: 2,
  slow: 1,
  forget: 1,
}

type MixName = 'all' | 'lone' | 'short' | 'short and lone'

/** A seed draws its own mix from one of these. */
export const usualWeights: Readonly<Record<MixName, Weights>> = {
  all: {
    ...loneCalls,
    ...interactive,
    ...scripts,
    'read between writes': 4,
    'read between short writes': 2,
    'long result': 1,
    'failing transaction': 4,
    pipeline: 16,
    'stray write': 1,
    'leaving caller': 6,
    counters: 2,
    'temporary table': 3,
    'BEGIN as SQL': 6,
    'BEGIN without waiting': 4,
  },
  lone: { ...lone, ...scripts, ...unusualShortCalls },
  short: { ...short, ...unusualShortCalls, pipeline: 4 },
  'short and lone': { ...shortAndLone, ...unusualShortCalls },
}

/** The mixes that are the same for every seed. */
export const mixes: Readonly<Record<MixName | 'beside setups' | 'reads' | 'hot row', Mix>> = {
  // Real processes run this mix too. They cannot tell when order-exceptions.ts applies, so it demands no order of reads.
  all: commonMixOf({ ...loneCalls, ...interactive, 'unordered read between writes': 4 }),
  short: commonMixOf(short),
  lone: commonMixOf(lone),
  'short and lone': commonMixOf(shortAndLone),
  'beside setups': commonMixOf(loneCalls),
  reads: commonMixOf({ read: 1 }),
  'hot row': commonMixOf({ increment: 1 }),
}

function commonMixOf(weights: Weights): Mix {
  return repeated(commonActivities, weights)
}

export function mixOf(weights: Weights): Mix<EmbeddedCaller> {
  return repeated(activities, weights)
}

function repeated<Who>(named: Readonly<Record<string, Activity<Who>>>, weights: Weights): Mix<Who> {
  return weightedNames(weights).map((name) => present(named[name], `there is an activity "${name}"`))
}

/** Runs one activity of the mix. `id` must be unique in the cluster. */
export async function callOnce<Who extends Caller>(caller: Who, id: string, mix: Mix<Who>): Promise<void> {
  await chooseFrom(caller, mix)(caller, id)
}
