import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Recorder, writeHistory } from 'synod/internal/history'
import type { StoreOperation, StoreResult } from 'synod/internal/history'
import { main, run, runHere, Running, synod } from '../../../test/fixtures/processes.ts'
import type { Picture } from '../picture/page.ts'
import { checkFile } from './check.ts'

// Goal: `synod check` reports the verdict by its exit code, explains errors, and writes a timeline that is safe from
// markup in the history. Method: run the command on recorded and on small histories. `runHere` runs it in this process,
// and `run`, `synod` and `Running` start a process of their own.

const histories = join(import.meta.dirname, '../../../../synod/testdata/histories')
const linearizable = join(histories, 'register-right.jsonl')
const staleRead = join(histories, 'register-stale-read.jsonl')
/** Its search needs more than a few megabytes. */
const hard = join(histories, 'appends-right.jsonl')
const bothHistories = `${readFileSync(staleRead, 'utf8')}${readFileSync(linearizable, 'utf8')}`

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-check-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return path
}

describe('the exit code is the verdict', () => {
  test('an internal error exits with 2, without a stack trace', async () => {
    // Options that throw when they are read stand in for a bug in the checker.
    const faulty = {
      get model(): string {
        throw new RangeError('Map maximum size exceeded')
      },
    }

    await expect(checkFile(linearizable, faulty)).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringMatching(/^no verdict for .*: Map maximum size exceeded$/) as string,
    })
  })

  test('a linearizable history exits with 0', async () => {
    expect(await runHere(['check', linearizable])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^linearizable: \d+ operations/) as string,
    })
  })

  test('a violation exits with 1, and prints the proof and the command for a timeline', async () => {
    const { code, stdout } = await runHere(['check', staleRead])

    expect(code).toBe(1)
    expect(stdout).toContain('No order explains read → null by client 1')
    expect(stdout).toMatch(/236 +239 +7 +read → 0/)
    expect(stdout).toContain(`synod check ${staleRead} --html history.html`)
  })

  test('a search that reaches a limit exits with 2, and names the limit', async () => {
    const { code, stdout } = await runHere(['check', hard, '--max-memory', '2'])

    expect(code).toBe(2)
    expect(stdout).toMatch(/^unknown: the memory limit was reached/)
  })

  test('of several histories, the worst verdict counts', async () => {
    const both = join(folder(), 'both.jsonl')
    writeFileSync(both, bothHistories)

    const { code, stdout } = await runHere(['check', both])

    expect(code).toBe(1)
    expect(stdout.match(/^[✓✗] /gm)).toEqual(['✗ ', '✓ '])
  })

  test.each([
    { args: ['no-such-file'], message: /no-such-file cannot be read: ENOENT/ },
    {
      args: [import.meta.filename],
      message: /check\.system\.test\.ts: line 1: expected a history: our own JSON lines/,
    },
    {
      args: [linearizable, '--model', 'bank'],
      message: /the model 'bank' is unknown: expected register, cas-register/,
    },
    { args: [linearizable, '--model', 'queue'], message: /event 1: expected an operation of 'queue'/ },
    { args: [linearizable, '--timeout', '0'], message: /--timeout.* from 1 to/ },
    {
      args: [staleRead, '--html', '/dev/null/page.html'],
      message: /page\.html cannot be written: \/dev\/null is not a directory/,
    },
    { args: [staleRead, '--html', '/no/such/page.html'], message: /page\.html cannot be written: ENOENT/ },
    { args: [staleRead, '--html', '/tmp'], message: /\/tmp cannot be written: \/tmp is a directory/ },
    { args: [staleRead, '--html', staleRead], message: /is the history itself/ },
    { args: [], message: /missing required argument 'file'/ },
  ])('the invalid arguments $args exit with 2', async ({ args, message }) => {
    const { code, stdout, stderr } = await runHere(['check', ...args])

    expect(stderr).toMatch(message)
    // The search did not start.
    expect(stdout).toBe('')
    expect(code).toBe(2)
  })

  test.runIf(existsSync('/dev/zero'))('endless input from a device or a pipe exits with 2', async () => {
    const message = /more than 256 MB, and no more is read\. .* a shorter run or fewer keys/

    expect(await runHere(['check', '/dev/zero'])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(message) as string,
    })

    const piped = new Running('sh', ['-c', `exec '${process.execPath}' '${main}' check - < /dev/zero`])
    const { code, stdout, stderr } = await piped.ended()
    expect(stderr).toMatch(/^synod: standard input has more than 256 MB[^\n]*\n$/)
    expect(stdout).toBe('')
    expect(code).toBe(2)
  })

  test('a Node.js that is too old exits with 2', async () => {
    const old = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '18.20.8' })`
    const launcher = join(import.meta.dirname, '../../../bin/synod.js')

    const { code, stderr } = await new Running(process.execPath, [
      '--import',
      old,
      launcher,
      'check',
      linearizable,
    ]).ended()

    expect(stderr).toMatch(/this is Node\.js 18\.20\.8, but Synod needs 20\.18/)
    expect(code).toBe(2)
  })

  test.runIf(existsSync('/dev/full'))('the exit code is unchanged if the output cannot be written', async () => {
    // The output is a closed pipe.
    const unread = synod(['check', staleRead])
    unread.child.stdout?.destroy()
    expect(await unread.ended()).toMatchObject({ code: 1, stderr: '' })

    // The output is a full disk.
    for (const [file, verdict] of [
      [staleRead, 1],
      [linearizable, 0],
    ]) {
      const program = `exec '${process.execPath}' '${main}' check '${file}' > /dev/full`
      const { code, stderr } = await new Running('sh', ['-c', program]).ended()
      expect(stderr).toMatch(/^synod: standard output cannot be written: ENOSPC/)
      expect(code).toBe(verdict)
    }
  })

  test.runIf(existsSync('/dev/full'))('the exit code is unchanged if the timeline cannot be written', async () => {
    const { code, stdout, stderr } = await runHere(['check', staleRead, '--html', '/dev/full'])

    expect(stdout).toContain('No order explains')
    expect(stderr).toMatch(/^synod: the timeline cannot be written to \/dev\/full: ENOSPC/)
    expect(code).toBe(1)
  })
})

/** Only a header. The history's name has an escape sequence and a line break. */
const emptyHistory = '{"synod":"history","version":1,"model":"register","name":"a\\u001b[2J\\nb"}\n'

test('a history without events gets no verdict', async () => {
  const path = join(folder(), 'empty.jsonl')
  writeFileSync(path, `${readFileSync(linearizable, 'utf8')}${emptyHistory}`)

  const { code, stdout, stderr } = await runHere(['check', path])

  expect([code, stdout]).toEqual([2, ''])
  expect(stderr).toContain(String.raw`a\u001b[2J\u000ab: there is nothing to check`)
})

test('the name of a history is escaped', async () => {
  const path = join(folder(), 'named.jsonl')
  // The file has two histories, because only then is each printed with its name.
  writeFileSync(path, `${emptyHistory}{"type":"invoke","time":1,"client":"a","operation":{"type":"read"}}\n`.repeat(2))

  expect((await runHere(['check', path])).stdout).toContain(String.raw`✓ a\u001b[2J\u000ab (model: register)`)
})

test('on a small heap, a hard or large history is undecided', async () => {
  const large = join(folder(), 'large.jsonl')
  writeFileSync(large, readFileSync(linearizable, 'utf8').repeat(2000))

  for (const file of [hard, large]) {
    const args = ['--max-old-space-size=64', main, 'check', file, '--max-memory', '500']
    const { code, stderr } = await new Running(process.execPath, args).ended()
    expect(stderr).toMatch(/^synod: .*undecided: .*--max-old-space-size=\d+\n$/)
    expect(code).toBe(2)
  }
})

test('the printed hint does not suggest reading standard input again', async () => {
  const { stdout } = await run(['check', '-'], { stdin: readFileSync(staleRead) })

  expect(stdout).toContain('With --html history.html, the same command')
  expect(stdout).not.toContain('check -')
})

test('a binary file is reported without sending control characters to the terminal', async () => {
  const path = join(folder(), 'binary')
  writeFileSync(
    path,
    Uint8Array.from({ length: 2000 }, (_, i) => (i * 7) % 128),
  )

  const { code, stderr } = await runHere(['check', path])

  expect(code).toBe(2)
  expect(stderr).toMatch(/^synod: .*binary: line 1: expected a history.*found [^\p{Cc}]+\n$/u)
  expect(stderr.length).toBeLessThan(1500)
})

test('invalid UTF-8 is rejected, because two values could otherwise decode to the same one', async () => {
  const lines = [
    '{"synod":"history","version":1,"model":"register"}',
    '{"type":"invoke","time":0,"client":"a","operation":{"type":"write","value":"ä"}}',
    '{"type":"ok","time":1,"client":"a","result":null}',
    '{"type":"invoke","time":2,"client":"a","operation":{"type":"read"}}',
    '{"type":"ok","time":3,"client":"a","result":"ö"}',
  ]
  const path = join(folder(), 'history.jsonl')

  // As UTF-8, the two values differ.
  writeFileSync(path, lines.join('\n'))
  expect((await runHere(['check', path])).code).toBe(1)

  // As Latin-1, both are invalid UTF-8.
  writeFileSync(path, lines.join('\n'), 'latin1')
  const { code, stderr } = await runHere(['check', path])
  const offset = lines.join('\n').indexOf('ä')
  expect(stderr).toContain(`history.jsonl: line 2: expected UTF-8, found the byte 0xe4 at offset ${offset} of the file`)
  expect(code).toBe(2)

  const piped = await run(['check', '-'], { stdin: readFileSync(path) })
  expect(piped).toMatchObject({ code: 2, stderr: expect.stringContaining('standard input: line 2: expected UTF-8') })
})

test('standard input is read, and JSON is one object for each history', async () => {
  const { code, stdout } = await run(['check', '-', '--json'], { stdin: bothHistories })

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
      before: ['0', '1'],
    },
    { outcome: 'linearizable' },
  ])
})

/** The data embedded in a page, as a browser would read it. */
function picturesOf(page: string): Picture[] {
  const data = /<script type="application\/json" id="pictures">([^]*?)<\/script/.exec(page)?.[1]
  return JSON.parse(data ?? '') as Picture[]
}

describe('the timeline', () => {
  test('is one file that fetches nothing', async () => {
    const path = join(folder(), 'page.html')
    expect((await runHere(['check', staleRead, '--html', path])).code).toBe(1)

    const page = readFileSync(path, 'utf8')
    expect(page).not.toMatch(/\b(src|href)=|@import|url\(|^import /m)
    expect(page).toContain("default-src 'none'")

    const [picture] = picturesOf(page)
    expect(picture?.outcome).toBe('not-linearizable')
    expect(picture?.drawing.calls).toHaveLength(87)
    expect(picture?.drawing.calls.filter(({ mark }) => mark === 'blocked')).toHaveLength(1)
  })

  test('is not broken by markup in a history', async () => {
    const evil = `</script><script>alert(1)</script><!-- " ' & \u2028 \u001B[31m`
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke(evil, 0, { type: 'put', key: evil, value: evil })
    recorder.ok(evil, 1, { type: 'put', revision: 2 })
    recorder.invoke(evil, 2, { type: 'get', key: evil })
    recorder.ok(evil, 3, { type: 'get', kvs: [], revision: 2 })

    const path = join(folder(), `<evil>.jsonl`)
    writeFileSync(path, writeHistory(recorder.history()))

    const { code, stdout } = await runHere(['check', path, '--html', `${path}.html`])

    expect(code).toBe(1)
    // A terminal obeys escape sequences.
    expect(stdout).not.toContain('\u001B')

    const page = readFileSync(`${path}.html`, 'utf8')
    expect(page.match(/<script/g)).toHaveLength(2)
    expect(page.match(/<\/script/g)).toHaveLength(2)
    expect(page).toContain('<title>&lt;evil&gt;.jsonl</title>')
    expect(page).not.toContain('<!--')
    expect(picturesOf(page)[0]?.drawing.lanes).toEqual([evil])
  })
})
