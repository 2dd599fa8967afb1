import { on } from 'node:events'
import { resolve } from 'node:path'
import type { Reporter } from 'vitest/node'
import { createVitest } from 'vitest/node'
import type { Message, Order, Report } from './mutant-trials.ts'

/**
 * A process that tries one mutant after another for mutant-trials.ts. Each test file runs in a new thread, with the
 * mutant that SYNOD_MUTANT names (mutant-setup.ts applies it) and in the order of the file. The first test that fails
 * is reported. Only a failing test catches a mutant: a module that cannot be loaded shows nothing.
 */
function report(found: Report): void {
  send({ type: 'report', report: found })
}

function send(message: Message): void {
  process.send?.(message)
}

/** Mutants are not type-checked. After a rename, a test would catch the broken reference instead of the bug. */
const missingName = /\S is not (?:defined|a function|a constructor)\b/

const reporter: Reporter = {
  onTestCaseResult(test) {
    const { state, errors = [] } = test.result()
    if (state !== 'failed') return
    const stale = errors.find(({ message }) => missingName.test(message))
    if (stale === undefined) report({ by: { file: test.module.relativeModuleId, test: test.fullName } })
    else report({ why: `it uses a name that the source no longer has: ${stale.message}` })
  },
  onTestRunEnd(modules, unhandled) {
    const errors = [...modules.flatMap((module) => module.errors()), ...unhandled]
    if (errors.length > 0) report({ why: `no test failed, but: ${errors.map(({ message }) => message).join('; ')}` })
    else if (modules.every((module) => module.state() === 'skipped')) report({ why: 'its test has no such case' })
    else report({ why: 'its test passes with it' })
  },
}

/** Tests run in another thread, so this one can count the time even if they loop. */
function limitTo(processorSeconds: number): Disposable {
  const began = process.cpuUsage()
  return setInterval(() => {
    const { user, system } = process.cpuUsage(began)
    if (user + system < processorSeconds * 1e6) return
    report({ why: `no test failed within ${processorSeconds} s of processor time` })
  }, 200)
}

// The parent process may have exited.
process.once('disconnect', () => process.exit())
const orders = on(process, 'message') as AsyncIterable<[Order]>
const vitest = await createVitest({
  watch: false,
  bail: 1,
  isolate: true,
  reporters: [reporter],
  sequence: { shuffle: false },
  configLoader: 'native',
})
await vitest.standalone()
for await (const [{ mutant, processorSeconds }] of orders) {
  using _ = limitTo(processorSeconds)
  process.env['SYNOD_MUTANT'] = JSON.stringify(mutant)
  const testNamePattern = new RegExp(RegExp.escape(mutant.case ?? ''))
  await vitest.runTestSpecifications([
    vitest.getRootProject().createSpecification(resolve(mutant.test), { testNamePattern }),
  ])
  send({ type: 'idle' })
}
