import { once } from 'node:events'
import { createServer } from 'node:http'
import { chromium } from 'playwright'
import { expect, onTestFinished, test } from 'vitest'
import { chromiumOptions } from '../../../../../scripts/programs.ts'
import { freePorts } from '../../../../../verify/free-ports.ts'
import { column } from '../../../test/fixtures/libsql/members.ts'
import { execute, servedAlone, token } from '../../../test/fixtures/libsql/url.ts'

// Goal: only the pages of a listed origin can use the URL. Method: Chromium calls a member from pages of two origins.

async function serveEmptyPage(): Promise<string> {
  const port = await freePorts(1)
  const server = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end())
  await once(server.listen(port, '127.0.0.1'), 'listening')

  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${port}`
}

test('a page of a listed origin can send SQL with a token and read errors, and another page cannot', async () => {
  const listed = await serveEmptyPage()
  const other = await serveEmptyPage()
  const { url, embedded } = await servedAlone({ token, cors: [`${listed}/`] })
  await using browser = await chromium.launch(chromiumOptions())
  const page = await browser.newPage()

  const statusFrom = async (origin: string, bearer: string): Promise<unknown> => {
    const headers = { authorization: `Bearer ${bearer}`, 'content-type': 'application/json', 'x-client': 'studio' }
    const body = JSON.stringify({ requests: [execute(`INSERT INTO t VALUES ('${origin}')`)] })
    const call = `fetch('${url}/v2/pipeline', ${JSON.stringify({ method: 'POST', headers, body })})`

    await page.goto(origin)
    return page.evaluate(`${call}.then(({ status }) => status, () => 'blocked')`)
  }

  expect(await statusFrom(listed, token)).toBe(200)
  expect(await statusFrom(listed, 'wrong')).toBe(401)
  expect(await statusFrom(other, token)).toBe('blocked')
  expect(await column(embedded, 'SELECT v FROM t')).toEqual([listed])
})
