/** The child process of test-pool.ts. It runs each job in a thread, in which mutant-setup.ts applies the mutant. */
import { on } from 'node:events'
import { flushCompileCache } from 'node:module'
import { resolve } from 'node:path'
import { BaseSequencer, createVitest, type Reporter, type TestSpecification } from 'vitest/node'
import { SharedThread } from './shared-thread.ts'
import type { Job, Message } from './test-pool.ts'

function send(message: Message): void {
  process.send?.(message)
}

/** The CPU time at the start of the job's first file. Rebuilding the bundles before that does not count. */
let began: NodeJS.CpuUsage | undefined

const reporter: Reporter = {
  onTestModuleQueued() {
    began ??= process.cpuUsage()
  },
  onTestCaseResult(test) {
    const { state, errors = [] } = test.result()
    if (state !== 'passed' && state !== 'failed') return
    const error = state === 'failed' ? (errors[0]?.message ?? 'unknown error') : undefined
    const { id, fullName: title, module } = test
    send({ type: 'test', test: { file: module.relativeModuleId, id, title, error, meta: test.meta() } })
  },
  onTestRunEnd(modules, unhandled) {
    const suites = modules.flatMap((module) => [module, ...module.children.allSuites()])
    const [error] = [...suites.flatMap((suite) => suite.errors()), ...unhandled]
    if (error !== undefined) send({ type: 'error', error: error.message })
  },
}

class InGivenOrder extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return Promise.resolve(files)
  }
}

/** Tests run in another thread, so this one can measure the time even if they loop. */
function limitTo(cpuSeconds: number): Disposable {
  began = undefined
  return setInterval(() => {
    if (began === undefined) return
    const { user, system } = process.cpuUsage(began)
    if (user + system >= cpuSeconds * 1e6) send({ type: 'timeout' })
  }, 200)
}

// The parent process may have exited.
process.once('disconnect', () => process.exit())
const jobs = on(process, 'message') as AsyncIterable<[Job]>

const vitest = await createVitest({
  config: 'verify/mutants/runner/vitest.config.ts',
  watch: false,
  bail: process.argv.includes('--bail') ? 1 : 0,
  isolate: false,
  maxWorkers: 1,
  reporters: [reporter],
  sequence: { shuffle: false, sequencer: InGivenOrder },
  configLoader: 'native',
})
await vitest.standalone()

// Node.js saves its compile cache only at a normal exit, but the pool kills this process.
flushCompileCache()

const project = vitest.getRootProject()
let shared: SharedThread | undefined
project.config.poolRunner = {
  name: 'shared-thread',
  createPoolWorker: (options) => (shared ??= new SharedThread(options)),
}

for await (const [{ mutant, files, cpuSeconds }] of jobs) {
  using _ = limitTo(cpuSeconds)
  project.config.pool = 'texts' in mutant ? 'shared-thread' : 'threads'
  project.provide('mutant', mutant)
  await vitest.runTestSpecifications(
    files.map(({ file, title = '', ids }) =>
      project.createSpecification(
        resolve(file),
        ids === undefined ? { testNamePattern: new RegExp(RegExp.escape(title)) } : { testIds: [...ids] },
      ),
    ),
  )
  send({ type: 'idle' })
}
