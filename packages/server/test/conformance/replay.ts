import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { deviationOf, isNeedless, pauseOf, unlike } from './deviations.ts'
import type { Deviation } from './deviations.ts'
import { Ended } from '../fixtures/etcd-client.ts'
import type { EtcdClient, EtcdStream } from '../fixtures/etcd-client.ts'
import { checkCommand, etcdctl, Together } from './replay-commands.ts'
import type { ReplayHome } from './replay-home.ts'
import { checkHttp } from './replay-http.ts'
import { Bindings } from './transcript.ts'
import type { Json, Line, Scenario } from './transcript.ts'

/** The result of a line of a transcript. */
export type Verdict = Result & { readonly what: string }

type Result =
  /** `unlike` says why the response may differ from the recorded one. */
  | { readonly outcome: 'passed'; readonly unlike?: string }
  | { readonly outcome: 'failed'; readonly why: string }
  /** `feature`: what Synod does not have yet. */
  | { readonly outcome: 'not yet'; readonly feature: string }

const passed: Result = { outcome: 'passed' }

/** Requests that may be retried until the response matches the recorded one. */
const reads: ReadonlySet<string> = new Set(['KV/Range', 'Lease/LeaseTimeToLive', 'Lease/LeaseLeases'])

type Claims = Readonly<Record<'username' | 'revision' | 'exp', unknown>>

/** Facts that lines can require, and how to check them. */
const facts: Readonly<Record<string, (replay: Replay) => Promise<Result>>> = {
  'a removed member ends its process': async ({ home }) => {
    await home.removed(4)
    return passed
  },
  'claims of a token': async (replay) => {
    const [, body = ''] = replay.bound('$token1').split('.')
    const { username, revision, exp } = Object(JSON.parse(Buffer.from(body, 'base64url').toString())) as Claims
    if (username === 'root' && revision === 4 && typeof exp === 'number') return Promise.resolve(passed)
    return Promise.resolve({ outcome: 'failed', why: Buffer.from(body, 'base64url').toString() })
  },
  'snapshot trailer is the SHA-256 of the rest': async ({ home }) => {
    const { pieces } = await receiveSnapshot(home.client(1))
    const hash = createHash('sha256')
    for (const piece of pieces.slice(0, -1)) hash.update(piece)
    return pieces.at(-1)?.equals(hash.digest()) === true ? passed : { outcome: 'failed', why: 'it is not' }
  },
}

/**
 * Sends the requests of one recorded scenario to Synod, line by line, and compares each response with etcd's.
 * `dispatch` shows the kinds of lines: facts, actions such as `@restart`, etcdctl commands, HTTP requests, and gRPC
 * calls and streams. testdata/etcd-api/README.md describes their format, and deviations.ts lists the intended
 * differences.
 */
export class Replay {
  readonly home: ReplayHome
  private readonly scenario: Scenario
  private readonly bindings: Bindings
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-replay-'))
  private readonly streams = new Map<string, EtcdStream>()
  /** The member that stands for `$a-follower`, or 0 before a line has named a role. */
  private follower = 0
  /** The commands in the background that run now. */
  private together: Together | undefined
  /** The revision before the last writing commands, whose changes the background commands saw. */
  private revisionBeforeWrites = 0
  private isWriting = false
  /** Calls that were sent early, because they wait for the effect of an earlier line. */
  private readonly sentBefore = new Map<Line, Promise<Result>>()
  /** Whether a waiting or cancelled call may not have reached the server before the next request. */
  private mayHaveLateCall = false

  constructor(scenario: Scenario, home: ReplayHome) {
    this.scenario = scenario
    this.home = home
    this.bindings = new Bindings({ ...home.addresses, $dir: this.folder }, home.count > 1)
  }

  async run(): Promise<Verdict[]> {
    const verdicts: Verdict[] = []
    try {
      const lineGroups = groups(this.scenario.lines)
      for (const [place, lines] of lineGroups.entries()) {
        this.sendBefore(lineGroups[place + 2]?.[0])
        this.together = lines[0]?.background === true ? new Together(lines.length) : undefined
        verdicts.push(...(await Promise.all(lines.map(async (line) => this.verdict(line)))))
      }
    } finally {
      for (const stream of this.streams.values()) stream.cancel()
      rmSync(this.folder, { recursive: true })
    }
    return verdicts
  }

  /** Sends the request of a later line that waits for the line before it. */
  private sendBefore(line: Line | undefined): void {
    if (line?.note?.startsWith('sent before') !== true) return
    this.mayHaveLateCall = true
    this.sentBefore.set(line, this.unary(line, 1))
  }

  /** The value that a placeholder stands for. */
  bound(placeholder: string): string {
    const value = this.bindings.substitute(placeholder)
    return typeof value === 'string' ? value : ''
  }

  private async verdict(line: Line): Promise<Verdict> {
    return { what: nameOf(line), ...(await this.play(line)) }
  }

  private async play(line: Line): Promise<Result> {
    const result = await this.dispatch(line)
    if (result.outcome !== 'failed') return result
    if (line.level === 'incidental') return { outcome: 'passed', unlike: `incidental: ${result.why}` }
    return result
  }

  private async dispatch(line: Line): Promise<Result> {
    const { op = '', fact } = line
    const sent = this.sentBefore.get(line)
    if (sent !== undefined) return sent

    if (fact !== undefined)
      return (await facts[fact]?.(this)) ?? { outcome: 'failed', why: `the replay knows no "${fact}"` }
    if (op.startsWith('@')) return this.act(line)
    if (op === 'etcdctl') return this.command(line)
    if (op === 'etcdutl') return { outcome: 'passed', unlike: 'incidental: it reads the files of etcd' }
    if (/^(GET|POST) /.test(op)) return this.httpLine(line)

    const number = await this.resolveMember(line.member)
    if (op.startsWith('/')) return this.raw(line, number)
    if (line.stream !== undefined || line.repeat !== undefined) return this.streamOrRepeat(line, number)
    return this.unary(line, number)
  }

  private async act(line: Line): Promise<Result> {
    if (isNeedless(this.scenario, line)) return passed

    const member = Number(line.member ?? 1)
    switch (line.op ?? '') {
      case '@sleep':
        await sleep(pauseOf(line))
        return passed
      case '@start':
        await this.home.start(member)
        return passed
      case '@stop':
        await this.home.stop(member)
        return passed
      case '@restart':
        this.bindings.forget('$term')
        await this.home.restart(member)
        return passed
      default:
        return { outcome: 'failed', why: `the replay knows no ${line.op}` }
    }
  }

  /** Returns the number of a line's member, which may be one of the roles `$the-leader` and `$a-follower`. */
  private async resolveMember(member: number | string | undefined): Promise<number> {
    if (typeof member !== 'string') return member ?? 1

    const leader = await this.home.leader()
    this.follower = [1, 2, 3].find((candidate) => candidate !== leader) ?? 0
    this.bindings.forget('$term')
    return member === '$the-leader' ? leader : this.follower
  }

  // gRPC

  /** Repeats a request whose effect takes a moment (a learner catches up, a leader notices that it is alone). */
  private async unary(line: Line, number: number): Promise<Result> {
    const { note = '', metadata } = line
    const isCluster = this.home.count > 1
    const waitsForCluster = isCluster && (number === 4 || note.startsWith('repeated until') || metadata !== undefined)
    const waitsForLateCall = this.mayHaveLateCall && reads.has(line.op ?? '')
    const retries = waitsForCluster || waitsForLateCall ? 500 : 0

    let result = await this.once(line, number)
    for (let left = retries; left > 0 && result.outcome === 'failed'; left--) {
      await sleep(20)
      result = await this.once(line, number)
    }
    return result
  }

  private async once(line: Line, number: number): Promise<Result> {
    const { op = '', metadata = {} } = line
    const request = this.bindings.substitute(this.withFollowerId(line.request ?? {}))
    const sent = this.bindings.substitute(metadata) as Record<string, string>
    const isGivenUp = line.note?.includes('until the client’s deadline') === true
    if (isGivenUp) this.mayHaveLateCall = true

    const timeoutMs = isGivenUp ? 500 : undefined
    const response = sortLists(op, await this.home.client(number).call(op, request, sent, timeoutMs))
    if (isUnimplemented(response) && !isUnimplemented(line.response)) return { outcome: 'not yet', feature: op }
    if (line.note?.startsWith('repeated until') === true) {
      return 'error' in Object(response) ? { outcome: 'failed', why: JSON.stringify(response) } : passed
    }

    const deviation = deviationOf(this.scenario, line)
    return judge(deviation, this.compare(line, deviation?.answer ?? line.response, response))
  }

  private withFollowerId(request: Json): Json {
    if (this.follower === 0) return request
    const id = this.home.id(this.follower)
    return JSON.parse(JSON.stringify(request).replaceAll(/"\$(a|that)-follower"/g, `"${id}"`)) as Json
  }

  private compare(line: Line, expected: Json | undefined, actual: Json): string[] {
    const fields = unlike[line.op ?? ''] ?? []
    return this.bindings.differences(without(expected, fields), without(actual, fields))
  }

  /** Any path, with an empty message. */
  private async raw(line: Line, number: number): Promise<Result> {
    const answer = await this.home.client(number).raw(line.op ?? '', new Uint8Array())
    const actual = answer instanceof Uint8Array ? {} : answer
    const deviation = deviationOf(this.scenario, line)
    return judge(deviation, this.compare(line, deviation?.answer ?? line.response, actual))
  }

  private async streamOrRepeat(line: Line, number: number): Promise<Result> {
    const client = this.home.client(number)
    if (line.op === 'Maintenance/Snapshot') return line.summary === undefined ? passed : snapshotStream(client)
    if (line.repeat !== undefined) return repeat(client, line.op ?? '', this.bindings.substitute(line.request ?? {}))
    return this.streamLine(line, client)
  }

  /** Sends or receives on a stream; its first line opens it. */
  private async streamLine(line: Line, client: EtcdClient): Promise<Result> {
    const { op = '', stream: name = '', metadata = {}, request, response, end, quietMs } = line

    const stream = this.streams.get(name) ?? client.stream(op, this.bindings.substitute(metadata) as typeof metadata)
    this.streams.set(name, stream)
    if (request !== undefined) stream.send(this.bindings.substitute(request))
    if (line.closeSend === true) stream.closeSend()

    if (quietMs !== undefined) {
      const received = await stream.next(quietMs)
      return received === undefined
        ? passed
        : { outcome: 'failed', why: `${JSON.stringify(received)} instead of silence` }
    }

    if (response === undefined && end === undefined) return passed
    const received = await stream.next()
    if (end !== undefined) this.streams.delete(name)
    if (received === undefined) return { outcome: 'failed', why: 'nothing arrives' }

    const deviation = deviationOf(this.scenario, line)
    if (!(received instanceof Ended))
      return judge(deviation, this.compare(line, deviation?.answer ?? response ?? end, received))
    const { code, message } = received
    return judge(undefined, this.bindings.differences({ error: end ?? response ?? {} }, { error: { code, message } }))
  }

  // HTTP, and commands

  private async httpLine(line: Line): Promise<Result> {
    const url = this.home.clientUrl(await this.resolveMember(line.member))
    const deviation = deviationOf(this.scenario, line)
    // Where Synod differs over HTTP, it accepts a request that etcd refused.
    const wanted = deviation === undefined ? line : { ...line, response: deviation.answer, status: 200 }
    const outcome = await checkHttp(url, wanted, this.bindings, (expected, actual) =>
      this.compare(line, expected, actual),
    )
    if ('missing' in outcome) return { outcome: 'not yet', feature: line.op ?? '' }
    return judge(deviation, outcome.differences)
  }

  private async revision(): Promise<number> {
    const response = await this.home.client(1).call('KV/Range', { key: 'AA==' })
    return Number(Object(Object(response).header).revision)
  }

  /** A watch that ran during the commands before it reads the history instead: nothing depends on when it began. */
  private inThePast(line: Line): Line {
    const { args = [], background } = line
    if (background !== true || args[0] !== 'watch' || args.some((arg) => arg.startsWith('--rev'))) return line
    return { ...line, args: [...args, `--rev=${this.revisionBeforeWrites + 1}`] }
  }

  private async command(line: Line): Promise<Result> {
    if (etcdctl === undefined) return { outcome: 'failed', why: 'there is no etcdctl: apt-get install etcd-client' }
    const isWrite = ['put', 'del'].includes(line.args?.[0] ?? '')
    if (isWrite && !this.isWriting) this.revisionBeforeWrites = await this.revision()
    this.isWriting = isWrite

    const outcome = await checkCommand(this.home.clientUrl(1), this.inThePast(line), this.bindings, this.together)
    if ('missing' in outcome) return { outcome: 'not yet', feature: commandOf(line) }
    if (outcome.isBySynod === true && outcome.differences.length === 0)
      return { outcome: 'passed', unlike: 'the installed etcdctl is too old for it, so `synod` was run in its place' }
    return judge(undefined, outcome.differences)
  }
}

function judge(deviation: Deviation | undefined, differences: readonly string[]): Result {
  if (differences.length > 0) return { outcome: 'failed', why: differences.join('; ') }
  return deviation === undefined ? passed : { outcome: 'passed', unlike: deviation.why }
}

/** Groups the lines that run at the same time: adjacent background commands. Every other line is a group of its own. */
function groups(lines: readonly Line[]): Line[][] {
  const found: Line[][] = []
  for (const line of lines) {
    const last = found.at(-1)
    if (line.background === true && last?.[0]?.background === true) last.push(line)
    else found.push([line])
  }
  return found
}

/** The command without its arguments. */
function commandOf({ args = [] }: Line): string {
  const words = args.filter((arg) => !arg.startsWith('-'))
  const group = ['lease', 'user', 'role', 'auth', 'snapshot', 'member', 'endpoint', 'alarm'].includes(words[0] ?? '')
  return `etcdctl ${words.slice(0, group ? 2 : 1).join(' ')}`
}

function nameOf({ op, fact, args, request, note }: Line): string {
  const about = args === undefined ? JSON.stringify(request ?? '').slice(0, 120) : args.join(' ')
  return `${op ?? fact} ${about}${note === undefined ? '' : ` (${note})`}`
}

/** Whether this is the gRPC error "unimplemented". */
function isUnimplemented(response: Json | undefined): boolean {
  const { error } = Object(response) as { error?: { code?: number } }
  return error?.code === 12
}

/** Repeats a request until it fails, as it must. */
async function repeat(client: EtcdClient, op: string, request: Json): Promise<Result> {
  for (let tries = 0; tries < 100; tries++) if ('error' in Object(await client.call(op, request))) return passed
  return { outcome: 'failed', why: `${op} never failed` }
}

interface ReceivedSnapshot {
  readonly pieces: readonly Buffer[]
  /** After each piece. */
  readonly remaining: readonly number[]
  readonly end: unknown
}

async function receiveSnapshot(client: EtcdClient): Promise<ReceivedSnapshot> {
  const stream = client.stream('Maintenance/Snapshot')
  stream.send({})
  stream.closeSend()

  const pieces: Buffer[] = []
  const remaining: number[] = []
  let received = await stream.next()
  for (; received !== undefined && !(received instanceof Ended); received = await stream.next()) {
    const { blob = '', remainingBytes = 0 } = Object(received) as { blob?: string; remainingBytes?: string }
    pieces.push(Buffer.from(blob, 'base64'))
    remaining.push(Number(remainingBytes))
  }
  return { pieces, remaining, end: received }
}

/** Database sizes differ, so only the way the snapshot is split and counted is compared. */
async function snapshotStream(client: EtcdClient): Promise<Result> {
  const { pieces, remaining, end } = await receiveSnapshot(client)
  const lengths = pieces.map(({ length }) => length)
  const digest = lengths.pop()

  // Each piece must state how many bytes follow it. The last piece is the 32-byte digest.
  let left = lengths.reduce((sum, length) => sum + length, 0)
  const isCounted = lengths.every((length, i) => {
    left -= length
    return left === remaining[i]
  })

  const isOk = end instanceof Ended && end.code === 0 && digest === 32 && remaining.at(-1) === 0
  if (isOk && isCounted && Math.max(...lengths) <= 32 * 1024) return passed
  return { outcome: 'failed', why: JSON.stringify({ lengths, digest, remaining, end }) }
}

/** Servers list members by id, the transcripts by name; the keys of a lease have no guaranteed order. */
function sortLists(op: string, response: Json): Json {
  const { members, keys } = Object(response) as {
    members?: readonly { readonly name?: string }[]
    keys?: readonly string[]
  }
  if (op === 'Cluster/MemberList' && members !== undefined) {
    return {
      ...Object(response),
      members: members.toSorted((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1)),
    } as Json
  }
  if (op === 'Lease/LeaseTimeToLive' && keys !== undefined)
    return { ...Object(response), keys: keys.toSorted() } as Json
  return response
}

function without(value: Json | undefined, fields: readonly string[]): Json | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).filter(([name]) => !fields.includes(name)))
}
