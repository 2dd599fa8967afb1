import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Subprocess } from './subprocess.ts'

// Goal: no wait for a process hangs or passes after that process has failed. bench/src/cluster.system.test.ts checks
// that children end with their parent.

test('a wait for output returns the match from either stream, and fails with the output if the process ends', async () => {
  const shell = new Subprocess('sh', ['-c', 'echo one; echo two >&2; exit 3'])

  expect(await shell.said(/t(wo)/)).toContain('wo')
  await expect(shell.said(/three/)).rejects.toThrow(/ended with exit code 3 before the output \/three\/:\n.*one/s)
  await expect(shell.succeeded()).rejects.toThrow('ended with exit code 3')
  expect(await shell.ended()).toEqual({ code: 3, stdout: 'one\n', stderr: 'two\n' })
})

test('a program that does not exist fails every wait', async () => {
  const missing = new Subprocess('synod-no-such-program', [])

  await expect(missing.said(/ready/)).rejects.toThrow('ENOENT')
  await expect(missing.ended()).rejects.toThrow('ENOENT')
})

test('a wait ends at its time limit', async () => {
  const silent = new Subprocess('cat', [], { waitTimeoutMs: 1 })

  await expect(silent.said(/ready/)).rejects.toThrow('timed out before the output /ready/')
  await expect(silent.ended()).rejects.toThrow('timed out before its end')

  silent.endInput()
})

test('a request gets its response, and fails if the process ends instead', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-subprocess-'))
  const program = join(folder.path, 'double.cjs')
  writeFileSync(program, "process.on('message', (n) => (n > 0 ? process.send(2 * n) : process.exit(4)))")
  await using doubler = Subprocess.fork(program, [], [])

  expect(await doubler.ask(21)).toBe(42)
  await expect(doubler.ask(0)).rejects.toThrow('ended with exit code 4 before a message')
  await expect(doubler.ask(21)).rejects.toThrow('ended with exit code 4 before a message')
})

test('a log file gets both streams of every start', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-subprocess-'))
  const logFile = join(folder.path, 'log')

  await new Subprocess('sh', ['-c', 'echo one'], { logFile }).succeeded()
  await new Subprocess('sh', ['-c', 'echo two >&2'], { logFile }).succeeded()

  expect(readFileSync(logFile, 'utf8')).toBe('one\ntwo\n')
})
