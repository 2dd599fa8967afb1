import { existsSync } from 'node:fs'
import { bundledCommand } from '../../../../scripts/build/fresh-bundle.ts'
import { Subprocess, type Ended } from '../../../../scripts/subprocess.ts'
import type { Bindings, Line } from './transcript.ts'

// Replays the transcript lines that run etcdctl, for replay.ts. It is not part of this project:
// `apt-get install etcd-client` installs it.

export const etcdctl: string | undefined = ['/usr/bin/etcdctl', '/usr/local/bin/etcdctl'].find(existsSync)

/** How long commands in the background have for their output. */
const backgroundMs = 10_000
const commandMs = 20_000

/** Commands that run at the same time in the background, until each has printed as many lines as were recorded. */
export class Together {
  private readonly complete = Promise.withResolvers<void>()
  private left: number

  constructor(count: number) {
    this.left = count
  }

  /** One of them has printed everything. */
  printed(): void {
    this.left--
    if (this.left === 0) this.complete.resolve()
  }

  get over(): Promise<void> {
    return this.complete.promise
  }
}

/** Runs a command with the line's input, until it exits, times out, or its group in the background is complete. */
async function run(
  [file = '', ...args]: readonly string[],
  { stdin = '', stdout: expected = '' }: Line,
  together: Together | undefined,
): Promise<Ended> {
  const timeout = together === undefined ? commandMs : backgroundMs
  const command = new Subprocess(file, args, { env: { ...process.env, ETCDCTL_API: '3' }, timeout })
  command.endInput(stdin)

  const isWhole = (): boolean => command.stdout.split('\n').length >= expected.split('\n').length
  let wasWhole = isWhole()
  command.child.stdout?.on('data', () => {
    if (!wasWhole && isWhole()) together?.printed()
    wasWhole = isWhole()
  })
  void together?.over.then(() => command.signal('SIGTERM'))

  return command.ended()
}

/** `missing` means that the server lacks the feature that the command needs. */
type CommandOutcome =
  | { readonly missing: true }
  | { readonly differences: readonly string[]; readonly isBySynod?: true }

/**
 * Runs the line's command against the member at `url`, and compares its exit code and output with the recorded ones.
 */
export async function checkCommand(
  url: string,
  line: Line,
  bindings: Bindings,
  together?: Together,
): Promise<CommandOutcome> {
  const args = (line.args ?? []).map((arg) => bindings.expandText(arg))
  const ended = await run([etcdctl ?? 'etcdctl', '--endpoints', url, ...args], line, together)
  const { stdout } = ended

  const lease = /^lease ([0-9a-f]+) granted/.exec(stdout)?.[1]
  if (lease !== undefined) bindings.set('$lease', lease)

  const stderr = withoutLog(ended.stderr)
  if (/code = Unimplemented|unknown (service|method)/.test(ended.stderr)) return { missing: true }
  // An older etcdctl lacks some flags and commands. For an unknown subcommand, it prints the help of its group.
  if (/unknown flag: --/.test(ended.stderr) || stdout.startsWith('NAME:\n'))
    return { differences: await differencesOfSynod(url, args, line), isBySynod: true }

  const isBackground = line.background === true
  const reportsOnStderr = mayReportOnStderr(line)
  const output = reportsOnStderr && stderr !== '' ? `${stdout}${stderr}\n` : stdout

  const differences: string[] = []
  if (!isBackground && ended.code !== line.code) differences.push(`exit code ${ended.code} instead of ${line.code}`)
  differences.push(...bindings.textDifferences(line.stdout ?? '', output, 'stdout'))
  if (!reportsOnStderr && !isBackground && line.stderr !== undefined)
    differences.push(...bindings.textDifferences(line.stderr, stderr, 'stderr'))
  return { differences }
}

const synod = [process.execPath, bundledCommand]

/** Runs the `synod` command, whose JSON field names differ from etcdctl's. */
async function differencesOfSynod(url: string, args: readonly string[], line: Line): Promise<string[]> {
  if (!args.includes('-w')) {
    // Here, the flags of all commands come after the command.
    const words = args.toSorted((a, b) => Number(a.startsWith('--')) - Number(b.startsWith('--')))
    const { stdout, stderr } = await run([...synod, ...words, '--endpoints', url], line, undefined)
    return stdout === line.stdout ? [] : [`${stdout}${stderr} instead of ${line.stdout}`]
  }

  const withoutFormat = args.filter((arg, i) => arg !== '-w' && args[i - 1] !== '-w')
  const { stdout, stderr } = await run([...synod, ...withoutFormat, '--json', '--endpoints', url], line, undefined)
  if (stdout === '') return [stderr]

  const response = JSON.parse(stdout) as Readonly<Record<string, unknown>>
  return ['Revision', 'More', 'Count'].flatMap((name) => {
    const expected = new RegExp(`^"${name}" : (.+)$`, 'm').exec(line.stdout ?? '')?.[1]
    const actual = String(response[name.toLowerCase()])
    return actual === expected ? [] : [`${name}: ${actual} instead of ${expected}`]
  })
}

/** Some versions of etcdctl report a healthy endpoint on another stream. */
function mayReportOnStderr({ args = [] }: Line): boolean {
  return args.includes('health')
}

/** Removes the log lines of etcdctl's client library, which were removed from the transcripts too. */
function withoutLog(stderr: string): string {
  const isLog = (line: string): boolean => line.startsWith('{"level"') || /^\d{4}-\d\d-\d\dT/.test(line)
  return stderr
    .split('\n')
    .filter((line) => line !== '' && !isLog(line))
    .join('\n')
}
