import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { fileWith, temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'
import { Recorder, writeHistory } from 'synod/internal/history'
import type { StoreOperation, StoreResult } from 'synod/internal/history'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { staleReadFile } from '../../../test/fixtures/study/recorded-histories.ts'
import type { Picture } from '../picture/page.ts'

// `synod check --html` writes a timeline as one self-contained page, which is safe from markup in the history.

/** The data embedded in a page, as a browser would read it. */
function picturesOf(page: string): Picture[] {
  const data = /<script type="application\/json" id="pictures">([^]*?)<\/script/.exec(page)?.[1]
  return JSON.parse(data ?? '') as Picture[]
}

describe('the timeline', () => {
  test('is one file that fetches nothing', async () => {
    const path = temporaryPath('page.html')

    const { code } = await runCommandInProcess(['check', staleReadFile, '--html', path])

    expect(code).toBe(1)
    const page = readFileSync(path, 'utf8')
    const externalReference = /\b(src|href)=|@import|url\(|^import /m
    expect(page).not.toMatch(externalReference)
    expect(page).toContain("default-src 'none'")

    const [picture] = picturesOf(page)
    expect(picture?.outcome).toBe('not-linearizable')
    // All 87 operations are in the file itself, and the stale read is marked.
    expect(picture?.drawing.calls).toHaveLength(87)
    expect(picture?.drawing.calls.filter(({ mark }) => mark === 'blocked')).toHaveLength(1)
  })

  test('is not broken by markup in a history', async () => {
    const evil = `</script><script>alert(1)</script><!-- " ' & \u2028 \u001B[31m`
    // The read misses the write, so that the report of the violation quotes the markup. The numbers are times.
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke(evil, 0, { type: 'put', key: evil, value: evil })
    recorder.ok(evil, 1, { type: 'put', revision: 2 })
    recorder.invoke(evil, 2, { type: 'get', key: evil })
    recorder.ok(evil, 3, { type: 'get', kvs: [], revision: 2 })

    const path = fileWith('<evil>.jsonl', writeHistory(recorder.history()))

    const { code, stdout } = await runCommandInProcess(['check', path, '--html', `${path}.html`])

    expect(code).toBe(1)
    // A terminal obeys escape sequences.
    expect(stdout).not.toContain('\u001B')

    const page = readFileSync(`${path}.html`, 'utf8')
    // The page has two script elements of its own: the data and the code.
    expect(page.match(/<script/g)).toHaveLength(2)
    expect(page.match(/<\/script/g)).toHaveLength(2)
    expect(page).toContain('<title>&lt;evil&gt;.jsonl</title>')
    expect(page).not.toContain('<!--')
    expect(picturesOf(page)[0]?.drawing.lanes).toEqual([evil])
  })
})
