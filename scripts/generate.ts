import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { ownSubjects } from 'synod/internal/lab'
import { readArtefact, simulate } from 'synod/internal/simulator'
import { Checklist } from '../verify/checklist.ts'

// Rewrites every committed file that is derived from the source. An argument selects the steps whose name contains it.

/** Runs the npm that started this script. On Windows, the program `npm` is a batch file, which only a shell can start. */
function npm(...args: readonly string[]): void {
  const program = process.env['npm_execpath']
  assert.ok(program !== undefined, 'start this script with npm run generate')

  execFileSync(process.execPath, [program, ...args], {
    stdio: 'inherit',
    env: { ...process.env, UPDATE: '1' },
  })
}

/** With `UPDATE=1`, these tests write the files that they otherwise compare with. */
function recordingTests(): string[] {
  const grep = ['grep', '--no-index', '--exclude-standard', '-lF']
  const search = [...grep, '-e', "env['UPDATE']", '-e', '/test-scripts.ts', '--', '*.test.ts']
  return execFileSync('git', search, { encoding: 'utf8' }).trim().split('\n')
}

/** Runs the plan of a replay file again, and stores the hash of its new trace. */
function updateTraceHash(file: string): void {
  const text = readFileSync(file, 'utf8')
  const { plan, violation, trace } = readArtefact(text)
  const entry = ownSubjects.find(({ subject }) => subject.name === plan.protocol)
  assert.ok(entry !== undefined, `${file} names an unknown protocol`)

  const outcome = simulate(entry.subject, plan)
  assert.equal(outcome.violation?.invariant, violation?.invariant, `${file} no longer reproduces its violation`)
  writeFileSync(file, text.replace(`"trace":"${trace}"`, `"trace":"${outcome.trace.hash}"`))
}

if (process.argv.length > 3) {
  console.error('Usage: npm run generate [-- STEP]. Name one step, or none to run them all.')
  process.exit(2)
}

const steps = new Checklist('generate', process.argv[2])
await steps.check('api reports and reference pages', () => {
  npm('run', '--silent', 'api')
  npm('run', '--silent', 'docs:reference')
})
await steps.check('recordings of tests', () => npm('exec', '--no', '--', 'vitest', 'run', ...recordingTests()))
await steps.check('trace hash', () => updateTraceHash('packages/web/testdata/two-liars.json'))
await steps.check('state counts', () => npm('run', '--silent', 'explore:counts'))
process.exitCode = steps.finish()
