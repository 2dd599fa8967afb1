import { freemem } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { awaitLeader, synod, type ServerProcess } from '../cluster.ts'
import { Endpoint } from '../endpoint.ts'
import { table } from '../engines/tables.ts'
import {
  compactRequest,
  leaseGrantRequest,
  leaseIdRequest,
  paths,
  putRequest,
  rangeRequest,
  readRange,
} from '../etcd-api.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { conditions, residentBytes } from '../machine.ts'
import { readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { MessageWriter } from '../protobuf.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { stepMaxMs } from './growing-cluster.ts'

const usage = `Measures one member with very many small keys: its memory, and how long large operations block a client.

  npm run bench -- capacity [--keys 30000000]    random 20-byte keys with 64-byte values; the quota is 8 GiB
`

const putsPerTxn = 125
const value = 'v'.repeat(64)
/** An upper bound on a member's memory per key. */
const bytesPerKey = 300
const placeholder = '........'

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench capacity', usage, read, run }, args)
}

function read(args: string[]): number {
  const keys = positiveInteger('--keys', readOptions(args, { keys: { type: 'string', default: '30000000' } }).keys)
  if (keys * bytesPerKey > freemem())
    throw new WrongOption(
      `--keys is ${keys}: they need about ${((keys * bytesPerKey) / 2 ** 30).toFixed(1)} GiB of memory`,
    )
  return keys
}

async function run(keys: number): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)
  const cluster = new LoadedCluster('synod', synod, folder, { size: 1 })
  await cluster.start('capacity')
  const member = await cluster.leader()

  const call = async (path: string, request: Uint8Array): Promise<unknown> =>
    member.endpoint.call(path, request, stepMaxMs)
  const rows: string[][] = []
  const step = async (name: string, action: () => Promise<unknown>, isServing = true): Promise<void> => {
    const began = performance.now()
    const wait = isServing ? (await longestWait(member, action)).toFixed(0) : await action().then(() => '')
    const seconds = ((performance.now() - began) / 1000).toFixed(1)
    const all = rangeRequest({ key: '\0', toEnd: true, countOnly: true })
    const { count } = readRange(await member.endpoint.call(paths.range, all, stepMaxMs))
    rows.push([name, count.toLocaleString('en'), seconds, wait, (residentBytes(member.pid) / 2 ** 30).toFixed(1)])
    console.error(rows.at(-1)?.join('  '))
  }

  await step('put the keys', async () => putKeys(member, 0, keys))
  // The keys are spread evenly over the 32-bit numbers, so this range has about a million of them.
  const share = new MessageWriter().bytes(1, '0').bytes(2, hex(Math.min(2 ** 32 - 1, (2 ** 32 * 1e6) / keys)))
  await step('delete a million in one range', async () => call(paths.deleteRange, share.done()))
  await step('compact, and put 100,000 keys with a lease', async () => {
    await call(paths.compact, compactRequest((await member.status(stepMaxMs)).revision, true))
    await call(paths.leaseGrant, leaseGrantRequest(1n, 3600))
    await putKeys(member, keys, keys + 100_000, 1n)
  })
  await step('revoke that lease', async () => call(paths.leaseRevoke, leaseIdRequest(1n)))
  const restart = async (): Promise<unknown> => {
    await member.kill()
    member.start()
    return awaitLeader([member], stepMaxMs)
  }
  await step('`kill -9`, and start', restart, false)

  await cluster.stop()
  console.log(table(['', 'keys afterwards', 's', 'longest wait, ms', 'resident, GiB'], rows))
  return 0
}

function hex(number: number): string {
  return Math.floor(number).toString(16).padStart(placeholder.length, '0')
}

/** Patches the keys into a prebuilt transaction, because encoding each put would be slower than the member. */
async function putKeys({ endpoint }: ServerProcess, from: number, to: number, lease = 0n): Promise<void> {
  const put = new MessageWriter().message(2, putRequest(`${placeholder}/of-capacity`, value, lease)).done()
  const encodedPut = Buffer.from(new MessageWriter().message(2, put).done())
  const keyAt = encodedPut.indexOf(placeholder)

  let next = from
  const client = async (): Promise<void> => {
    while (next < to) {
      const txn = Buffer.alloc(encodedPut.length * Math.min(putsPerTxn, to - next), encodedPut)
      // Multiplying by an odd number permutes the 32-bit integers.
      for (let at = keyAt; at < txn.length; at += encodedPut.length)
        txn.write(hex(Math.imul(next++, 0x9e37_79b1) >>> 0), at)
      await endpoint.call(paths.txn, txn, stepMaxMs)
    }
  }
  await Promise.all(Array.from({ length: 8 }, client))
}

/**
 * Returns the highest latency of a status request during `action`, in milliseconds. This measures event loop stalls.
 */
async function longestWait({ place }: ServerProcess, action: () => Promise<unknown>): Promise<number> {
  const endpoint = new Endpoint(place.clientPort)
  const done = new AbortController()
  const poll = async (): Promise<number> => {
    let longest = 0
    while (!done.signal.aborted) {
      const began = performance.now()
      await endpoint.call(paths.status, new Uint8Array(), stepMaxMs)
      longest = Math.max(longest, performance.now() - began)
      await sleep(2)
    }
    return longest
  }
  const [longest] = await Promise.all([poll(), action().finally(() => done.abort())])
  endpoint.close()
  return longest
}
