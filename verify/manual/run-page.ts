import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Machines, Run } from './machines.ts'
import { missingComment, missingLine, stepsOf, type Step } from './steps.ts'

/** On a busy machine, three replicas can need more than half a minute to start. */
const attempts = 180
const pauseMs = 1000

/** Follows a page as a reader would, and returns the number of steps. Throws at the first step that does not work. */
export async function runPage(page: string, machines: Machines): Promise<number> {
  const steps = stepsOf(page, readFileSync(page, 'utf8'))
  let runs: Run[] = []
  const output = (): string => runs.map((run) => run.output()).join('\n')

  for (const step of steps) {
    const fail = (why: string): Error =>
      new Error(`${page}:${step.line}: ${why}\n${step.text}\n--- output\n${output()}\n${machines.serviceLogs()}`)

    if (step.type === 'after') await runPage(join(dirname(page), step.path), machines)
    else if (step.type === 'file') for (const host of step.hosts) machines.write(host, step.path, step.text)
    else if (step.type === 'output') {
      if (!(await eventually(() => missingLine(step.text, output()) === undefined)))
        throw fail(`the output lacks "${missingLine(step.text, output())}"`)
    } else {
      const attempt = async (): Promise<boolean> => {
        runs = step.hosts.map((host) => machines.start(host, scriptOf(page, step)))
        return endsAsExpected(step, runs)
      }
      if (!(await (step.expectation === 'eventually' ? eventually(attempt) : attempt())))
        throw fail(step.expectation === 'fails' ? 'this should fail, but it succeeded' : 'this failed')

      const missing = (): string | undefined => missingComment(step.text, output())
      if (step.printsComments === true && !(await eventually(() => missing() === undefined)))
        throw fail(`the output lacks "${missing()}"`)
    }
  }
  return steps.length
}

/** Returns the shell script of a `run` step, or the one that a `block` step refers to on another page. */
function scriptOf(page: string, { type, path, text }: Step): string {
  if (type === 'run') return text

  const other = join(dirname(page), path)
  const found = stepsOf(other, readFileSync(other, 'utf8')).find(
    (step) => step.type === 'run' && step.text.includes(text),
  )
  if (found === undefined) throw new Error(`${page}: no block of ${other} contains "${text}"`)
  return found.text
}

async function endsAsExpected({ expectation }: Step, runs: readonly Run[]): Promise<boolean> {
  if (expectation === 'background') return true

  const codes = await Promise.all(runs.map(async ({ exited }) => exited))
  return codes.every((code) => (code === 0) !== (expectation === 'fails'))
}

async function eventually(holds: () => boolean | Promise<boolean>): Promise<boolean> {
  for (let left = attempts; left > 0; left--) {
    if (await holds()) return true
    await sleep(pauseMs)
  }
  return false
}
