import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { artifacts } from '../../scripts/release/artifacts.ts'

export interface Outcome {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

export function attempt([program = '', ...args]: readonly string[]): Outcome {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8', timeout: 900_000 })
  if (error !== undefined) throw new Error(`${program} cannot be run: ${error.message}. See verify/README.md`)
  return { code: status, stdout, stderr }
}

/** Returns the standard output of a command, which must succeed. */
export function run(command: readonly string[]): string {
  const { code, stdout, stderr } = attempt(command)
  if (code !== 0) throw new Error(`${command.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
  return stdout.trim()
}

/** The checks never build it, so that they can be run on the very file that is published. */
export function releasedExecutable(): string {
  if (existsSync(artifacts.executable)) return artifacts.executable
  throw new Error(`${artifacts.executable} does not exist: run npm run release -- executable`)
}

/** Repeats `check` until it does not throw. */
export async function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  for (const deadline = performance.now() + 90_000; ; await sleep(200)) {
    try {
      return await check()
    } catch (error) {
      if (performance.now() > deadline) throw error
    }
  }
}
