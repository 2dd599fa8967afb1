import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { fileWith } from '../../../test/fixtures/study/temporary-path.ts'
import { main, run, runCommandInProcess, Running, synod } from '../../../test/fixtures/processes.ts'
import { histories, linearizableFile, staleReadFile } from '../../../test/fixtures/study/recorded-histories.ts'
import { checkFile } from './check.ts'

// The exit code of `synod check` is its verdict: 0 for linearizable, 1 for not linearizable, and 2 for no verdict. No
// other failure may be mistaken for a verdict. `run`, `synod` and `Running` start the command as a new process.

/** A linearizable history whose search needs more than a few megabytes. */
const memoryHungryFile: string = join(histories, 'appends-right.jsonl')
const staleThenLinearizable = `${readFileSync(staleReadFile, 'utf8')}${readFileSync(linearizableFile, 'utf8')}`

test('an internal error exits with 2, without a stack trace', async () => {
  // Options that throw when they are read stand in for a bug in the checker.
  const faulty = {
    get model(): string {
      throw new RangeError('Map maximum size exceeded')
    },
  }

  await expect(checkFile(linearizableFile, faulty)).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringMatching(/^no verdict for .*: Map maximum size exceeded$/) as string,
  })
})

test('a linearizable history exits with 0', async () => {
  expect(await runCommandInProcess(['check', linearizableFile])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^linearizable: \d+ operations/) as string,
  })
})

test('a violation exits with 1, and prints the proof and the command for a timeline', async () => {
  const { code, stdout } = await runCommandInProcess(['check', staleReadFile])

  expect(code).toBe(1)
  expect(stdout).toContain('No order explains read → null by client 1')
  // One row of the proof: the operation's start, its end, its client and its result.
  expect(stdout).toMatch(/236 +239 +7 +read → 0/)
  expect(stdout).toContain(`synod check ${staleReadFile} --html history.html`)
})

test('a search that reaches a limit exits with 2, and names the limit', async () => {
  const { code, stdout } = await runCommandInProcess(['check', memoryHungryFile, '--max-memory', '2'])

  expect(code).toBe(2)
  expect(stdout).toMatch(/^unknown: the memory limit was reached/)
})

test('of several histories, the worst verdict counts', async () => {
  const both = fileWith('both.jsonl', staleThenLinearizable)

  const { code, stdout } = await runCommandInProcess(['check', both])

  expect(code).toBe(1)
  expect(stdout.match(/^[✓✗] /gm)).toEqual(['✗ ', '✓ '])
})

test('a Node.js that is too old exits with 2', async () => {
  const fakeOldVersion = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '18.20.8' })`
  const launcher = join(import.meta.dirname, '../../../bin/synod.js')
  const args = ['--import', fakeOldVersion, launcher, 'check', linearizableFile]

  const { code, stderr } = await new Running(process.execPath, args).ended()

  expect(stderr).toMatch(/this is Node\.js 18\.20\.8, but Synod needs 20\.18/)
  expect(code).toBe(2)
})

test('the exit code is unchanged if the output is a closed pipe', async () => {
  const unread = synod(['check', staleReadFile])
  unread.child.stdout?.destroy()

  expect(await unread.ended()).toMatchObject({ code: 1, stderr: '' })
})

test.runIf(existsSync('/dev/full'))('the exit code is unchanged if the output goes to a full disk', async () => {
  for (const { file, verdict } of [
    { file: staleReadFile, verdict: 1 },
    { file: linearizableFile, verdict: 0 },
  ]) {
    const program = `exec '${process.execPath}' '${main}' check '${file}' > /dev/full`
    const { code, stderr } = await new Running('sh', ['-c', program]).ended()
    expect(stderr).toMatch(/^synod: standard output cannot be written: ENOSPC/)
    expect(code).toBe(verdict)
  }
})

test.runIf(existsSync('/dev/full'))('the exit code is unchanged if the timeline cannot be written', async () => {
  const { code, stdout, stderr } = await runCommandInProcess(['check', staleReadFile, '--html', '/dev/full'])

  expect(stdout).toContain('No order explains')
  expect(stderr).toMatch(/^synod: the timeline cannot be written to \/dev\/full: ENOSPC/)
  expect(code).toBe(1)
})

test('on a small heap, a hard or large history is undecided', async () => {
  const largeFile = fileWith('large.jsonl', readFileSync(linearizableFile, 'utf8').repeat(2000))

  for (const file of [memoryHungryFile, largeFile]) {
    // The search's own limit is above the size of the heap.
    const args = ['--max-old-space-size=64', main, 'check', file, '--max-memory', '500']
    const { code, stderr } = await new Running(process.execPath, args).ended()
    expect(stderr).toMatch(/^synod: .*undecided: .*--max-old-space-size=\d+\n$/)
    expect(code).toBe(2)
  }
})

test('the printed hint does not suggest reading standard input again', async () => {
  const { stdout } = await run(['check', '-'], { stdin: readFileSync(staleReadFile) })

  expect(stdout).toContain('With --html history.html, the same command')
  expect(stdout).not.toContain('check -')
})

test('standard input is read, and JSON is one object for each history', async () => {
  const { code, stdout } = await run(['check', '-', '--json'], { stdin: staleThenLinearizable })

  expect(code).toBe(1)
  const verdicts = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>)
  expect(verdicts).toMatchObject([
    {
      file: '-',
      model: 'cas-register',
      outcome: 'not-linearizable',
      blocked: { client: '1', result: null },
      // The values that the register can have before the blocked read.
      before: ['0', '1'],
    },
    { outcome: 'linearizable' },
  ])
})
