import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '../../scripts/subprocess.ts'
import { putRequest, rangeRequest } from './etcd-api.ts'
import type { Call, GeneratorPlan, GeneratorResult } from './generator/plan.ts'
import { h2load, type LoadResult } from './h2load.ts'
import type { Row } from './rows.ts'

/** The server that receives the load. */
export interface Destination {
  readonly port: number
  /** Path of the CA certificate. If set, the load uses TLS. */
  readonly authorityFile: string | undefined
}

export const value = 'v'.repeat(256)
export const key = 'key00001'

/** Runs a row once, with the generator that it needs. Throws if a request was not answered. */
export async function runLoad(
  row: Row,
  destination: Destination,
  requests: number,
  folder: string,
): Promise<LoadResult> {
  if (row.keys === undefined) {
    const bodyFile = join(folder, 'body.bin')
    writeBody(row, bodyFile)
    const scheme = destination.authorityFile === undefined ? 'http' : 'https'
    return h2load({
      url: `${scheme}://127.0.0.1:${destination.port}${row.path}`,
      bodyFile,
      requests,
      connections: row.connections,
      streams: row.streams,
      rate: row.rate,
      logFile: join(folder, 'latencies.tsv'),
    })
  }

  return generate(planOf(row, destination, requests, row.keys))
}

function planOf(row: Row, destination: Destination, requests: number, keys: number): GeneratorPlan {
  return {
    port: destination.port,
    authority: destination.authorityFile,
    operation: row.body,
    path: row.path,
    connections: row.connections,
    streams: row.streams,
    rate: row.rate,
    requests,
    keys,
    keyBytes: row.keyBytes,
    firstKey: row.firstKey,
    valueBytes: value.length,
    seed: row.seed ?? 1,
  }
}

const generator = join(import.meta.dirname, 'generator/main.ts')

/** Runs our own generator in a separate process. */
export async function generate(plan: GeneratorPlan): Promise<LoadResult> {
  const result = await resultOf(spawnGenerator(plan))
  if (result.failed > 0) throw new Error(`${result.failed} of ${plan.requests} requests got no response message`)
  return result
}

const openEndedMax = 10_000_000

/** A load from our own generator that runs until it is stopped. */
export class OpenEndedLoad {
  private readonly generator: Subprocess
  private readonly result: Promise<GeneratorResult>

  constructor(row: Row, destination: Destination) {
    this.generator = spawnGenerator({ ...planOf(row, destination, openEndedMax, row.keys ?? 1), openEnded: true })
    this.result = resultOf(this.generator)
    // `stop` reports the error.
    this.result.catch(() => {})
  }

  /** Waits for the requests in flight, and returns all requests. */
  async stop(): Promise<readonly Call[]> {
    this.generator.endInput()
    const { calls = [], failed } = await this.result
    if (failed > 0) console.error(`${failed} of ${calls.length} requests got no response message`)
    return calls
  }
}

function spawnGenerator(plan: GeneratorPlan): Subprocess {
  return new Subprocess(process.execPath, [generator, JSON.stringify(plan)], { stdio: ['pipe', 'pipe', 'inherit'] })
}

async function resultOf(running: Subprocess): Promise<GeneratorResult> {
  return JSON.parse(await running.succeeded()) as GeneratorResult
}

/** Writes the body that h2load sends to a file. gRPC's frame is a byte for no compression and four bytes of length. */
function writeBody({ body }: Row, file: string): void {
  const messages: Record<Row['body'], () => Uint8Array> = {
    put: () => putRequest(key, value),
    range: () => rangeRequest({ key }),
    'serializable range': () => rangeRequest({ key, serializable: true }),
  }
  const message = messages[body]()

  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  writeFileSync(file, Buffer.concat([head, message]))
}
