import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { loads, pipelineOf, schema, type Load } from './memory-loads.ts'
import { timeLimitMs } from './waiting.ts'

// Goal: a member with 1 GiB serves many large requests at once. Method: give it the heap from which it derives that much
// memory, send each load, and read the peak of its resident memory. A container would need privileges.

export const mebibyte: number = 2 ** 20
export const memoryBytes: number = 1024 * mebibyte
/** With the young generation, this makes a heap of 512 MiB. */
export const heapFlags: readonly string[] = ['--max-old-space-size=488', '--max-semi-space-size=8']

const tokens = { token: randomUUID(), readOnlyToken: randomUUID() }

interface Member {
  readonly url: string
  readonly process: Subprocess
}

/** Returns `served`, or else the status or the first code of an error. */
async function outcomeOf({ url }: Member, body: Uint8Array, token: string): Promise<string> {
  const headers = { authorization: `Bearer ${token}` }
  const request = httpRequest(`${url}/v2/pipeline`, { method: 'POST', agent: false, headers }).end(body)
  const [response] = (await once(request, 'response')) as [IncomingMessage]

  let code: string | undefined
  for await (const chunk of response) code ??= /"code":"(\w+)"/.exec(String(chunk))?.[1]
  return response.statusCode === 200 ? (code ?? 'served') : `status ${response.statusCode}`
}

async function send(member: Member, { body, callers, isForReaders = false, outcome = 'served' }: Load): Promise<void> {
  const bytes = Buffer.from(body())
  const tokenOf = (caller: number): string => (isForReaders && caller % 2 === 1 ? tokens.readOnlyToken : tokens.token)

  const calls = Array.from({ length: callers }, async (_, caller) => outcomeOf(member, bytes, tokenOf(caller)))
  assert.deepEqual(new Set(await Promise.all(calls)), new Set([outcome]))
}

/** Returns the most resident memory since the last call. */
function takePeakBytes(member: Member): number {
  const { pid } = member.process.child
  const kibibytes = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]

  // This resets the peak.
  writeFileSync(`/proc/${pid}/clear_refs`, '5')
  return Number(kibibytes) * 1024
}

/** All loads go to one member, because memory that the allocator keeps after one load adds to the next. */
export async function checkMemory(list: Checklist): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-url-'))
  const listen = `127.0.0.1:${await freePorts(1)}`
  // On a slow machine, 40 large queries keep the threads busy for longer than the default.
  const timeout = 600_000
  const config = JSON.stringify({ data: folder.path, timeout, http: { listen, ...tokens } })

  const args = [...heapFlags, ...(await bundledLibraryFlags()), join(import.meta.dirname, 'member.ts'), config]
  const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const
  const started = new Subprocess(process.execPath, args, { stdio, waitTimeoutMs: timeLimitMs })
  const member = { url: `http://${listen}`, process: started }

  try {
    await started.nextMessage()
    await send(member, { body: () => pipelineOf({ type: 'sequence', sql: schema }), callers: 1 })

    for (const [title, load] of Object.entries(loads)) {
      await list.check(`memory: a member with 1 GiB survives ${load.callers} ${title}`, async () => {
        await send(member, load)

        const peakBytes = takePeakBytes(member)
        console.log(`The peak was ${Math.round(peakBytes / mebibyte)} MiB.`)
        assert.ok(peakBytes < memoryBytes, 'the member has used more than 1 GiB')
      })
    }
  } finally {
    await started.kill()
  }
}
