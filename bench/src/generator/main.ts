import { readFileSync } from 'node:fs'
import { connect as connectPlain } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { LoadConnection, type LoadSource } from './load-connection.ts'
import type { Call, GeneratorPlan, GeneratorResult } from './plan.ts'

/** Runs in a separate process, so that it shares no thread with the system under test. */
async function run(plan: GeneratorPlan): Promise<GeneratorResult> {
  const bodies = bodiesOf(plan)
  const latencies = new Float64Array(plan.requests)
  const calls: Call[] = []
  let sent = 0
  let completed = 0
  let failed = 0
  let requests = plan.requests
  let finished: (() => void) | undefined
  const source: LoadSource = {
    body: (out, at) => {
      if (sent === requests) return undefined
      sent++
      return bodies.write(out, at)
    },
    // Between 4.1 and 5 seconds, and different for consecutive requests.
    timeoutUs: () => 4_100_000 + ((sent * 7919) % 900_000),
    completed: (ms, hasMessage) => {
      latencies[completed++] = ms
      if (plan.openEnded === true) calls.push({ at: performance.timeOrigin + performance.now() - ms, took: ms })
      if (!hasMessage) failed++
      if (completed === requests) finished?.()
    },
  }

  const connections: LoadConnection[] = []
  const shape = {
    path: plan.path,
    authority: `127.0.0.1:${plan.port}`,
    streams: plan.streams,
    bodyBytesMax: bodies.length,
  }
  let lost: (reason: string) => void = () => {}
  const done = new Promise<void>((resolve, reject) => {
    finished = resolve
    lost = (reason) => reject(new Error(reason))
  })
  for (let i = 0; i < plan.connections; i++) {
    const socket = await openSocket(plan, lost)
    const connection = new LoadConnection(socket, source, shape)
    socket.on('close', () => lost(connection.failure ?? 'a connection was closed'))
    connections.push(connection)
  }

  const began = performance.now()
  const cpuBefore = process.cpuUsage()
  if (plan.rate === undefined) for (const connection of connections) connection.begin()
  else callAtRate(connections, plan.rate, plan.requests)
  if (plan.openEnded === true) {
    // An open-ended load stops when the parent closes standard input.
    const end = (): void => {
      requests = sent
      if (completed === requests) finished?.()
    }
    process.stdin.on('end', end).resume()
  }
  await done

  const seconds = (performance.now() - began) / 1000
  const { user, system } = process.cpuUsage(cpuBefore)
  const sorted = latencies.subarray(0, completed).toSorted()
  return {
    requestsPerSecond: completed / seconds,
    p50Ms: sorted[Math.floor(0.5 * completed)] ?? Number.NaN,
    p99Ms: sorted[Math.floor(0.99 * completed)] ?? Number.NaN,
    dataBytes: connections.reduce((sum, connection) => sum + connection.dataBytes, 0),
    cpuUs: user + system,
    failed,
    ...(plan.openEnded === true ? { calls } : {}),
  }
}

/** Each millisecond, starts the calls that are due, spread evenly over time and over the connections. */
function callAtRate(connections: readonly LoadConnection[], rate: number, requests: number): void {
  const began = performance.now()
  let called = 0
  const timer = setInterval(() => {
    const due = Math.min(requests, Math.floor(((performance.now() - began) / 1000) * rate))
    for (; called < due; called++) connections[called % connections.length]?.call(1)
    if (called === requests) clearInterval(timer)
  }, 1)
}

async function openSocket({ port, authority }: GeneratorPlan, lost: (reason: string) => void): Promise<Duplex> {
  return new Promise((resolve) => {
    const socket =
      authority === undefined
        ? connectPlain({ port, host: '127.0.0.1', noDelay: true }, () => resolve(socket))
        : connectTls({ port, host: '127.0.0.1', ca: readFileSync(authority), ALPNProtocols: ['h2'] }, () =>
            resolve(socket),
          )
    socket.on('error', (error) => lost(error.message))
  })
}

/** gRPC's prefix and the message are built once; only the digits of the key change. */
function bodiesOf({ operation, keys, keyBytes = 8, firstKey, valueBytes, seed }: GeneratorPlan): {
  length: number
  write(out: Buffer, at: number): number
} {
  const key = Buffer.from((keyBytes === 8 ? 'k' : '').padEnd(keyBytes, '0'))
  // In protobuf, 0x0a is the tag of the key, 0x12 that of a put's value, and 0x38 that of a range's `serializable`.
  const tail =
    operation === 'put'
      ? Buffer.concat([Buffer.from([0x12]), varint(valueBytes), Buffer.alloc(valueBytes, 'v')])
      : Buffer.from(operation === 'range' ? [] : [0x38, 1]) // serializable
  const message = Buffer.concat([Buffer.from([0x0a, key.length]), key, tail])
  const template = Buffer.concat([Buffer.alloc(5), message])
  template.writeUInt32BE(message.length, 1)
  const keyEnd = 5 + 2 + key.length

  let state = seed >>> 0
  let next = firstKey
  return {
    length: template.length,
    write(out, at) {
      out.set(template, at)
      // The upper bits of a linear congruential generator are random enough for keys.
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
      const number = next === undefined ? Math.floor((state / 2 ** 32) * keys) : next++
      writeDigits(out, at + keyEnd, number)
      // Multiplying by an odd number permutes the 32-bit integers.
      if (keyBytes === 20) writeDigits(out, at + keyEnd - 10, Math.imul(number, 2_654_435_761) >>> 0)
      return at + template.length
    },
  }
}

/** Writes a decimal number that ends at `end`. The buffer already holds the leading zeros. */
function writeDigits(out: Buffer, end: number, number: number): void {
  for (let [digit, rest] = [end - 1, number]; rest > 0; digit--) {
    out[digit] = 0x30 + (rest % 10)
    rest = Math.floor(rest / 10)
  }
}

function varint(value: number): Buffer {
  const bytes: number[] = []
  let rest = value
  for (; rest > 127; rest >>>= 7) bytes.push((rest & 127) | 128)
  return Buffer.from([...bytes, rest])
}

const result = JSON.stringify(await run(JSON.parse(process.argv[2] ?? '') as GeneratorPlan))
process.stdout.write(result, () => process.exit(0))
