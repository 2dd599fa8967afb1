import { createPrivateKey, createPublicKey } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { overlay, present, type NodeId } from 'synod/internal/core'
import {
  Ed25519Signatures,
  runParticipant,
  type MachineEnvironment,
  type RunningParticipant,
} from 'synod/internal/runtime'
import { findNonce } from 'synod/internal/testing'
import type { Job, Report } from './job.ts'
import { miningInterval, producer, variants, type ChainNode } from './variants.ts'
import { VirtualTime } from './virtual-time.ts'

// One node of `npm run bench -- chains`, in a process of its own. Its argument is a `Job` as JSON.

type Environment = MachineEnvironment<unknown, unknown>

const pollMs = 20
/** The producer lets the disk catch up after this many timers. */
const timersAtOnce = 2000
/** How often the restarted producer fires its next timer, which announces its head. */
const servingMs = 200

const job = JSON.parse(process.argv[2] ?? '') as Job
const variant = present(variants.get(job.variant), 'the job names a variant')
const time = new VirtualTime(job.date)

function make(env: Environment, nodes: readonly NodeId[]): ChainNode {
  const key = createPrivateKey(job.key)
  const signatures = new Ed25519Signatures(key, { [producer]: createPublicKey(key) })

  const virtual: Pick<Environment, 'date' | 'now' | 'setTimer' | 'clearTimer' | 'mine' | 'minedNonce'> = {
    date: () => time.now,
    now: () => time.now,
    setTimer: (timer, min) => time.set(timer, min),
    clearTimer: (timer) => time.clear(timer),
    mine: (timer) => time.set(timer, miningInterval - (time.now % miningInterval)),
    minedNonce: findNonce,
  }
  // Production is not measured, so its blocks need not wait for a sync each.
  const send: Environment['send'] = job.step === 'produce' ? env.sendAhead.bind(env) : env.send.bind(env)
  const sign = signatures.sign.bind(signatures)
  const verify = signatures.verify.bind(signatures)

  return variant.make(overlay(env, { ...virtual, send, sign, verify }), nodes)
}

async function start(): Promise<RunningParticipant<ChainNode>> {
  const joins = job.step === 'catch-up'
  const node = joins ? 'joiner' : producer

  return runParticipant({
    node,
    data: join(job.folder, node),
    group: job.variant,
    members: { [producer]: job.producerAddress },
    ...(joins && { join: { address: job.joinerAddress } }),
    codec: variant.codec,
    make,
    onHalt: ({ message }) => {
      throw new Error(`${node} has halted: ${message}`)
    },
  })
}

function heightOf(node: RunningParticipant<ChainNode>): number {
  return node.call(({ state }) => state.applied.length) ?? 0
}

function fireNextTimer(node: RunningParticipant<ChainNode>): void {
  node.call((protocol) => protocol.timeout(time.next()))
}

async function reachLength(node: RunningParticipant<ChainNode>): Promise<void> {
  while (heightOf(node) < job.blocks) {
    await sleep(pollMs)
    if (job.step !== 'produce') continue
    for (let fired = 0; fired < timersAtOnce && heightOf(node) < job.blocks; fired++) fireNextTimer(node)
  }
}

async function retainedBytes(): Promise<number> {
  const collect = present(globalThis.gc, 'the process has --expose-gc')
  // Array buffers are released in the background, after the collection that finds them unreachable.
  collect()
  await sleep(pollMs)
  collect()

  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

const bytesBefore = await retainedBytes()
const cpuBefore = process.cpuUsage()

const node = await start()
await reachLength(node)

const { user, system } = process.cpuUsage(cpuBefore)
const decides = node.call(({ state }) => state.decided.length > 0)
if (decides !== variant.decides)
  throw new Error(`${job.variant} has ${decides === true ? 'decided' : 'no decided'} blocks`)

const report: Report = {
  cpuSeconds: (user + system) / 1e6,
  residentBytes: process.memoryUsage.rss(),
  memoryBytes: (await retainedBytes()) - bytesBefore,
  date: time.now,
}

if (job.step === 'restart') setInterval(() => fireNextTimer(node), servingMs)
else await node.close()

process.once('disconnect', () => process.exit())
process.send?.(report)
