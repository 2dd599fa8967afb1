import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { Subprocess } from '../../scripts/subprocess.ts'
import { MissingProgram } from './options.ts'

/** One load: a number of requests, connections, and streams per connection. */
export interface Load {
  readonly url: string
  readonly bodyFile: string
  readonly requests: number
  readonly connections: number
  readonly streams: number
  /** Requests per second, over all connections, sent on time even if responses are late. */
  readonly rate?: number | undefined
  /** The file that gets the latency of each request. */
  readonly logFile: string
}

/** The measurements of h2load. */
export interface LoadResult {
  readonly requestsPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** Total size of the response bodies. */
  readonly dataBytes: number
  /** The CPU time of h2load itself. */
  readonly cpuUs: number
}

let knownVersion: string | undefined

/** Throws `MissingProgram` if h2load is not installed. */
export function h2loadVersion(): string {
  if (knownVersion !== undefined) return knownVersion

  const { error, stdout } = spawnSync('h2load', ['--version'], { encoding: 'utf8' })
  if (error !== undefined) {
    throw new MissingProgram(
      `h2load is missing (${error.message}). It is part of nghttp2: on Debian and Ubuntu, ` +
        'run `sudo apt-get install nghttp2-client`, and on Fedora, `sudo dnf install nghttp2`',
    )
  }

  knownVersion = stdout.split('\n')[0] ?? ''
  return knownVersion
}

/** Runs h2load. Throws if a request got no HTTP response. h2load cannot detect gRPC errors. */
export async function h2load(load: Load): Promise<LoadResult> {
  // Without h2load, the shell below would only report a failed command.
  h2loadVersion()

  const { requests, connections, streams, rate: wantedRate, bodyFile, logFile, url } = load
  const rateOption = wantedRate === undefined ? {} : { '--rps': wantedRate / connections }
  const numbers = { '-n': requests, '-c': connections, '-m': streams, ...rateOption }
  const sizes = Object.entries(numbers).flatMap(([flag, number]) => [flag, String(number)])
  const headers = ['-H', 'content-type: application/grpc', '-H', 'te: trailers']
  // Without --npn-list, h2load would also offer HTTP/1.1 over TLS.
  const args = [...sizes, ...headers, '--npn-list=h2', '-d', bodyFile, '--log-file', logFile, url]

  // h2load appends to its log.
  rmSync(logFile, { force: true })
  // bash's `time` measures the load generator's CPU time.
  const script = 'TIMEFORMAT="cpu %U %S"; time h2load "$@"'
  const output = await new Subprocess('bash', ['-c', script, 'h2load', ...args]).succeeded()

  const [, rate] = /finished in [^,]+, ([\d.]+) req\/s/.exec(output) ?? []
  const [, succeeded] = /(\d+) succeeded/.exec(output) ?? []
  const [, dataBytes] = /\((\d+)\) data/.exec(output) ?? []
  const [, user, system] = /cpu ([\d.]+) ([\d.]+)/.exec(output) ?? []
  if (rate === undefined || Number(succeeded) !== requests) {
    throw new Error(`h2load: ${succeeded ?? 'none'} of ${requests} requests succeeded:\n${output}`)
  }

  const latenciesUs = Float64Array.from(readFileSync(logFile, 'utf8').trimEnd().split('\n'), (line) =>
    Number(line.split('\t')[2]),
  ).toSorted()
  const quantileMs = (q: number): number => (latenciesUs[Math.floor(q * latenciesUs.length)] ?? Number.NaN) / 1000
  return {
    requestsPerSecond: Number(rate),
    p50Ms: quantileMs(0.5),
    p99Ms: quantileMs(0.99),
    dataBytes: Number(dataBytes),
    cpuUs: (Number(user) + Number(system)) * 1e6,
  }
}
