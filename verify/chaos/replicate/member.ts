import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected, Unknown } from 'synod'
import { random, seeded, type RandomState } from 'synod/internal/core'
import { applications, usesLibsql } from './applications.ts'
import { isWorking, listWanted, report, reportStop, setup } from './parent.ts'

// One member of `npm run chaos:replicate`, forked by cluster.ts. It adds unique items to its application, and reports
// the outcome of each to its parent.

const workers = 4

const { application, options, isUpgraded, clientAddresses, unfinished, prefix, seed } = setup
assert(!usesLibsql(application), 'libsql-member.ts runs this application')

const member = await applications[application](options, isUpgraded, clientAddresses)
reportStop(member.closed)
report({ type: 'ready' })

async function add(item: string, rng: RandomState): Promise<void> {
  const { isIdempotent = false } = member
  if (isIdempotent) report({ type: 'begun', item })

  try {
    report({ type: 'acknowledged', item, position: await member.add(item, rng) })
  } catch (error) {
    if (!(error instanceof Rejected || error instanceof Unknown)) throw error
    // A rejection says nothing about the other attempts to add the same item.
    report({ type: error instanceof Rejected && !isIdempotent ? 'rejected' : 'unknown', item, reason: error.message })
    if (isIdempotent) await sleep(100).then(async () => add(item, rng))
  }
}

async function work(worker: number): Promise<void> {
  const rng = seeded(seed * workers + worker)
  for (let i = 0; isWorking(); i++) {
    await add(`${prefix}.${worker}.${i}`, rng)
    await sleep(5 * random(rng))
  }
}

await Promise.all(unfinished.map(async (item) => add(item, seeded(seed))))
await Promise.all(Array.from({ length: workers }, async (_, worker) => work(worker)))
report({ type: 'idle' })

await listWanted
report({ type: 'list', list: await member.items() })
