import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'

// Goal: `synod explore` names a user's code that never returns, and can be stopped while that code runs.

// The protocols must be inside the repository, where `synod` resolves.
const cache = join(import.meta.dirname, '../../../../../.cache')
mkdirSync(cache, { recursive: true })
const folder = mkdtempSync(join(cache, 'endless-loop-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** The loop creates this file if it has run to its end. */
const loopEnded = join(folder, 'loop-ended')

/** Blocks for longer than the watchdog waits, without using the CPU. If nothing stops it, the search still ends. */
const longLoop = `
  for (let i = 0; i < 2000; i++) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  process.getBuiltinModule('node:fs').writeFileSync(${JSON.stringify(loopEnded)}, '')
  throw new Error('nothing has stopped the loop')`

/** Explores a protocol of one node, in which one handler has the long loop. */
function exploreWithLoop(name: string, handler: 'start' | 'timeout'): ReturnType<typeof runCommandInProcess> {
  const file = join(folder, `${name}.mjs`)
  writeFileSync(
    file,
    `import { describeProtocol } from 'synod/simulator'
    const make = (env) => ({
      state: {},
      restore() {},
      receive() {},
      start() { env.setTimer('round', 10, 20) },
      timeout() {},
      ${handler}() { ${longLoop} },
    })
    export const subject = describeProtocol({ name: '${name}', make })`,
  )
  return runCommandInProcess(['explore', file, '--nodes', '1', '--artefact', join(folder, 'found.json')])
}

test('names a handler that does not return', async () => {
  const { code, stderr } = await exploreWithLoop('looping', 'start')

  expect(stderr).toContain('the handler `start` of node a never returns')
  expect(code).toBe(2)
  expect(existsSync(loopEnded)).toBe(false)
})

test('stops at a signal that arrives during the loop', async () => {
  // A real signal would hit the test runner, so only the command's own listener is called. Like a real signal, this
  // timer has to wait until the thread is free.
  const otherListeners = new Set(process.listeners('SIGTERM'))
  const signal = (): void => {
    for (const listener of process.listeners('SIGTERM')) if (!otherListeners.has(listener)) listener('SIGTERM')
  }
  const timer = setInterval(signal, 10)
  onTestFinished(() => clearInterval(timer))

  const { code, stderr } = await exploreWithLoop('interrupted', 'timeout')

  expect(stderr).toContain('interrupted in the handler `timeout` of node a')
  expect(code).toBe(130)
})
