import { readFileSync } from 'node:fs'
import { chromium, type Browser, type Locator, type Page, type Route } from 'playwright'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { chromiumOptions } from '../../../../../scripts/programs.ts'
import type { Json } from '../../../test/conformance/transcript.ts'
import { refreshPages } from '../../../test/fixtures/built-pages.ts'
import { PagePool } from '../../../test/fixtures/page-pool.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'
import { pageTranslator } from '../../../test/fixtures/study/page-translator.ts'
import { synodVersion } from '../../base/version.ts'

// @module-tag slow
// Its quicker twin is console.system.test.ts.

// Goal: the console works for an operator with a dead member, a developer who edits a value, and a restricted reader,
// on desktop and phone, by pointer and keyboard. Method: a real member's page in a real browser, under its content
// security policy.
//
// The tests are in one file because they share a build of the page, a browser and a cluster, which are slow to start.
// The cluster has three members, and `cluster.ask(n, method, request)` calls the API of member n.

const base64 = (text: string): string => Buffer.from(text).toString('base64')
/** HTML that would load an image and run a script if the page failed to escape it. */
const hostile = '<img src="http://evil.example/x" onerror="alert(1)">'
const config = '{"replicas":3,"id":12345678901234567890}'

let browser: Browser
let pages: PagePool
let cluster: RealCluster

beforeAll(async () => {
  await refreshPages('console')
  browser = await chromium.launch(chromiumOptions())
  pages = new PagePool(browser)

  cluster = await new RealCluster({ console: 'write', bcryptCost: 4 }).start(3)
  await put('services/billing/production/config', config)
  await put('services/billing/staging/config', '{}')
  await put(hostile, hostile)
  await cluster.ask(1, 'KV/Put', { key: base64('binary'), value: Buffer.from([0, 1, 255]).toString('base64') })
})

afterAll(async () => {
  await browser.close()
  await cluster.stop()
})

const desktop = { name: 'a large screen', width: 1440, height: 900, colorScheme: 'light' } as const
const phone = { name: 'a telephone', width: 390, height: 844, colorScheme: 'dark' } as const
const screens = [desktop, phone] as const

type Screen = (typeof screens)[number]

/**
 * Opens a member's console at `path`. When the test ends, the page must have caused no errors, contacted no other host
 * and fit the screen's width. `allowsRefusals` tolerates the failed requests that a test provokes.
 */
async function open({
  screen = desktop,
  member = 1,
  allowsRefusals = false,
  path = 'keys',
}: { screen?: Screen; member?: number; allowsRefusals?: boolean; path?: string } = {}): Promise<Page> {
  const { url } = cluster.member(member)
  const page = await pages.borrow({ ...screen, reducedMotion: 'reduce' })

  const unwanted: string[] = []
  page.on('request', (request) => {
    if (!request.url().startsWith(`${url}/console/`)) unwanted.push(request.url())
  })
  page.on('pageerror', (error) => void unwanted.push(error.message))
  page.on('console', (message) => {
    const isRefusal = allowsRefusals && message.text().startsWith('Failed to load resource')
    if (!isRefusal) unwanted.push(message.text())
  })

  onTestFinished(async () => {
    const width = await page.evaluate<number>('document.documentElement.scrollWidth')
    expect(unwanted).toEqual([])
    expect(width).toBe(screen.width)
  })

  await page.goto(`${url}/console/#/${path}`)
  await page.locator('h1').waitFor()
  return page
}

/** Writes a key as another client would, without the page. */
async function put(key: string, value: string): Promise<void> {
  await cluster.ask(1, 'KV/Put', { key: base64(key), value: base64(value) })
}

/** Reads a key without the page. Returns '' if it does not exist. */
async function valueOf(key: string): Promise<string> {
  const { kvs } = (await cluster.ask(1, 'KV/Range', { key: base64(key) })) as { kvs?: { value: string }[] }
  return Buffer.from(kvs?.[0]?.value ?? '', 'base64').toString()
}

describe.each(screens)('on $name', (screen) => {
  test('a developer finds a key by prefix, and changes a number in its JSON value', async () => {
    const page = await open({ screen })

    await page.getByLabel('Prefix').fill('services/billing/pro')
    await page.getByRole('link', { name: 'production/' }).click()
    await page.getByRole('link', { name: 'config' }).click()
    await page.getByRole('button', { name: 'Edit' }).click()
    const field = page.getByRole('textbox', { name: 'Value' })
    // The screen's width serves as the new number, so that each run of this test writes another one.
    await field.fill((await field.inputValue()).replace(/"replicas": \d+/, `"replicas": ${screen.width}`))
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('Saved.').waitFor()

    // Only that number has changed: the long ID has lost no digits. The history shows the changed line.
    expect(await valueOf('services/billing/production/config')).toBe(config.replace('3', String(screen.width)))
    await page.getByText(`+   "replicas": ${screen.width}`).first().waitFor()
  })

  test('a developer creates a key, and is warned if it already exists', async () => {
    const page = await open({ screen })
    const name = `services/mail/${screen.width}`

    await page.getByLabel('Prefix').fill('services/mail/')
    await page.getByRole('button', { name: 'New key' }).click()
    await page.keyboard.type(String(screen.width))
    expect(await page.getByLabel('Key', { exact: true }).inputValue()).toBe(name)
    await page.getByLabel('Value').fill('on')

    // Another client creates the same key first.
    await put(name, 'theirs')
    await page.getByRole('button', { name: 'Create' }).click()
    await page.getByText('a key with this name already exists').waitFor()

    await page.getByLabel('Key', { exact: true }).fill(`${name}/new`)
    await page.getByRole('button', { name: 'Create' }).click()
    await page.getByRole('button', { name: 'Edit' }).waitFor()
    expect(await valueOf(name)).toBe('theirs')
    expect(await valueOf(`${name}/new`)).toBe('on')
  })

  test('text is shown as text, and binary values are marked', async () => {
    const page = await open({ screen })
    await page.getByLabel('Prefix').fill('<img')
    // The key contains slashes, so the list shows it as a folder.
    const folder = hostile.slice(0, hostile.lastIndexOf('/') + 1)
    await page.getByRole('link', { name: folder, exact: true }).waitFor()

    await page.getByLabel('Prefix').fill('bin')
    await page.getByRole('link', { name: 'binary' }).click()
    await page.getByText('This value is binary.').waitFor()
    expect(await page.locator('.entry pre').textContent()).toContain('00 01 ff')
    await page.getByText('A binary value cannot be edited here.').waitFor()
    expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0)
  })

  // A binary value has no button "Edit", so its button "Delete" is in another place.
  test.each(['text', '\0'])('a double click only asks whether to delete the value %j', async (value) => {
    await put('doomed', value)
    const page = await open({ screen, path: 'keys?key=doomed' })
    const deleteButton = page.getByRole('button', { name: 'Delete', exact: true })
    const confirmButton = page.getByRole('button', { name: 'Delete this key' })
    const { x = NaN, y = NaN, height = NaN } = (await deleteButton.boundingBox()) ?? {}

    // Some browsers report a double tap as two single clicks.
    for (let taps = 0; taps < 2; taps++) await page.mouse.click(x + 10, y + height - 2)
    await page.getByRole('button', { name: 'Cancel' }).click()
    await deleteButton.dblclick()

    // The second click of a double click is ignored even if it hits the button.
    await confirmButton.dispatchEvent('click', { detail: 2 })
    expect(await confirmButton.isEnabled()).toBe(true)
    expect(await valueOf('doomed')).toBe(value)
  })
})

test('Escape withdraws the question whether to delete a key', async () => {
  await put('spared', 'value')
  const page = await open({ path: 'keys?key=spared' })
  await page.getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('button', { name: 'Delete this key' }).waitFor()

  await page.keyboard.press('Escape')

  await expect.poll(async () => page.getByRole('button', { name: 'Delete this key' }).count()).toBe(0)
  expect(await valueOf('spared')).toBe('value')
})

test('the question whether to delete a key is withdrawn when its value changes', async () => {
  await put('contested', 'seen')
  const page = await open({ path: 'keys?key=contested' })
  await page.getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('button', { name: 'Delete this key' }).waitFor()

  await put('contested', 'unseen')

  await page.locator('pre.value', { hasText: 'unseen' }).waitFor()
  expect(await page.getByRole('button', { name: 'Delete this key' }).count()).toBe(0)
})

test('“Saved” and “Deleted” disappear when another client changes the key', async () => {
  await put('shared', 'first')
  const page = await open({ path: 'keys?key=shared' })
  const status = page.locator('.entry [role=status]')
  const statusAfterPut = async (value: string): Promise<string | null> => {
    await put('shared', value)
    await page.locator('pre.value', { hasText: value }).waitFor()
    return status.textContent()
  }

  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'Value' }).fill('mine')
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByText('Saved.').waitFor()
  expect(await statusAfterPut('theirs')).not.toContain('Saved')

  await page.getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('button', { name: 'Delete this key' }).click()
  await page.getByText('Deleted.').waitFor()
  expect(await statusAfterPut('theirs again')).not.toContain('Deleted')

  // The message does not return for another client's deletion.
  await cluster.ask(1, 'KV/DeleteRange', { key: base64('shared') })
  await page.getByText('This key does not exist.').waitFor()
  expect(await status.textContent()).not.toContain('Deleted')
})

test('different keys look different, and can be typed as the list shows them', async () => {
  const binary = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64')
  await cluster.ask(1, 'Lease/LeaseGrant', { TTL: 600, ID: 0xb1 })
  await cluster.ask(1, 'KV/Put', { key: binary('d\xff/bin\xff\xfe'), lease: 0xb1 })
  for (const name of [String.raw`bin\xff\xfe`, 'bin', 'bin '])
    await cluster.ask(1, 'KV/Put', { key: binary(`d\xff/${name}`) })
  const page = await open({ path: 'keys?prefix=d%ff/' })

  await page.getByLabel('Prefix').press('End')
  await page.keyboard.type('b')
  await page.getByText('4 keys').waitFor()
  const names = await page.locator('.rows a').allInnerTexts()
  expect(new Set(names.map((name) => name.trim())).size).toBe(4)

  for (const name of names) {
    await page.getByRole('button', { name: 'New key' }).click()
    await page.keyboard.press('End')
    await page.keyboard.type(name.slice(1))
    await page.getByLabel('Value').fill('another value')
    await page.getByRole('button', { name: 'Create' }).click()
    await page.getByText('a key with this name already exists').waitFor()
    await page.getByRole('button', { name: 'Cancel' }).click()
  }

  // The field keeps what was typed, although the list would write this prefix differently.
  await page.getByLabel('Prefix').press('End')
  await page.keyboard.type('in ')
  await page.getByText('1 key', { exact: true }).waitFor()
  expect(await page.getByLabel('Prefix').inputValue()).toBe(String.raw`d\xff/bin `)

  await page.getByRole('link', { name: 'Leases' }).click()
  await page.getByRole('searchbox').fill(String.raw`bin\xff`)
  await page.getByRole('link', { name: String.raw`d\xff/bin\xff\xfe` }).waitFor()
})

test('the page says why a value cannot be edited', async () => {
  await put('mixed', 'one\r\ntwo\n')
  const page = await open({ path: 'keys?key=mixed' })
  await page.getByText('This value has mixed line endings').waitFor()

  // From now on, the member reports that its console is read-only.
  await page.route(/api\/cluster/, async (route) => {
    const report = (await (await route.fetch()).json()) as object
    await route.fulfill({ json: { ...report, mayWrite: false } })
  })
  await page.locator('.entry').getByText('--console write').waitFor()
  expect(await page.getByText('Read-only', { exact: true }).getAttribute('title')).toContain('--console write')
})

test('the cluster view shows the revision, member IDs and the times of events', async () => {
  const { header } = (await cluster.ask(1, 'KV/Range', { key: base64('a') })) as {
    header: { revision: string }
  }
  const page = await open({ path: 'cluster' })

  await page.getByText(`at revision ${Number(header.revision).toLocaleString('en')}.`).waitFor()
  const ids = await page.locator('.member-id').allTextContents()
  const hexadecimalIds = new Set(ids.filter((id) => /^[\da-f]+$/.test(id)))
  expect(hexadecimalIds.size).toBe(3)
  // A time of day with its zone, such as "12:34:56 UTC".
  expect(await page.locator('.events time').first().textContent()).toMatch(/^\d\d:\d\d:\d\d \S+$/)
})

test('under a browser’s translation, the page shows a key’s latest version, and its value as stored', async () => {
  const translatePage = `translatedText(document.querySelector('#page'))`
  await put('translated', 'first value')
  const page = await open()
  await page.getByLabel('Prefix').fill('translated')
  await page.getByRole('link', { name: 'translated' }).first().click()
  await page.getByText('Version 1, revision').first().waitFor()
  await page.evaluate(pageTranslator)
  await page.evaluate(translatePage)

  await put('translated', 'second value')
  await page.locator('pre.value', { hasText: 'second value' }).first().waitFor()
  await page.getByText('Version 2, revision').first().waitFor()

  await page.evaluate(translatePage)
  expect(await page.locator('pre.value').first().textContent()).toBe('second value')
})

test.each([true, false])(
  'a colored value is copied and downloaded as stored (with execCommand: %s)',
  async (hasCommand) => {
    const value = `{"id":12345678901234567890,"hasCommand":${hasCommand}}`
    await put('exported/app.json', value)
    const page = await open()
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    // Leave the page only one of its two ways to copy.
    await page.evaluate(
      hasCommand ? 'delete Clipboard.prototype.writeText' : 'void (document.execCommand = () => false)',
    )

    await page.getByLabel('Prefix').fill('exported/')
    await page.getByRole('link', { name: 'app.json' }).click()
    await page.getByRole('button', { name: 'Copy' }).click()
    await page.getByText('Copied.').waitFor()
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe(value)
    expect(await page.locator('[data-token=key]').allTextContents()).toEqual(['"id"', '"hasCommand"'])

    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ])
    expect(file.suggestedFilename()).toBe('app.json')
    expect(readFileSync(await file.path(), 'utf8')).toBe(value)

    // A new value removes the notice, but leaves the focus where it is.
    await put('exported/app.json', 'changed')
    await page.getByText('Copied.').waitFor({ state: 'detached' })
    expect(await page.evaluate('document.activeElement.textContent')).toBe('Download')
  },
)

test.each(screens)('a key of 10,000 characters hides neither its value nor the next key on $name', async (screen) => {
  const long = 'long'.repeat(2500)
  await put(long, 'its value')
  await put('longer', '')
  const page = await open({ screen })

  await page.getByLabel('Prefix').fill('long')
  const top = async (place: Locator): Promise<number> => (await place.boundingBox())?.y ?? NaN
  const row = page.getByRole('link', { name: long })
  const nextRow = page.getByRole('link', { name: 'longer' })
  const pixelsToNextRow = (await top(nextRow)) - (await top(row))
  expect(pixelsToNextRow).toBeLessThan(100)

  await row.click()
  const value = page.getByText('its value', { exact: true })
  const heading = page.locator('.entry h2')
  const pixelsToValue = (await top(value)) - (await top(heading))
  expect(pixelsToValue).toBeLessThan(200)
})

/** Presses the keys one after the other. */
async function press(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key)
}

/** Presses Tab until the search field has the focus, but at most 20 times. */
async function tabToSearchField(page: Page): Promise<void> {
  for (let presses = 0; presses < 20; presses++) {
    if (await page.evaluate<boolean>('document.activeElement.type === "search"')) return
    await press(page, 'Tab')
  }
}

test('by keyboard alone: a value that another client changes meanwhile is not lost, and a deletion asks once', async () => {
  const page = await open()
  await put('note', 'mine')

  // Find the key and open it.
  await tabToSearchField(page)
  await page.keyboard.type('note')
  await page.getByRole('link', { name: 'note' }).waitFor()
  // The arrow keys move through the fields to the first row.
  await press(page, 'ArrowDown', 'ArrowDown', 'Enter')
  await page.getByRole('button', { name: 'Edit' }).waitFor()

  // Press "Edit".
  await press(page, 'Tab', 'Enter')
  await page.getByRole('textbox', { name: 'Value' }).waitFor()
  await page.keyboard.type('all ')

  // Another client writes while the edit is open.
  await put('note', 'theirs')
  await page.getByText('Another client has changed this value. It is now:').waitFor()
  expect(await page.getByRole('button', { name: 'Save', exact: true }).isDisabled()).toBe(true)
  expect(await valueOf('note')).toBe('theirs')

  // Tab past "Discard my changes" to "Keep my changes", and save.
  await press(page, 'Tab', 'Tab', 'Enter')
  await page.getByRole('button', { name: 'Save', exact: true }).focus()
  await press(page, 'Enter')
  await page.getByText('Saved.').waitFor()
  expect(await valueOf('note')).toContain('mine')

  // The confirmation opens with the focus on the button that cancels. So the first deletion is canceled, and the second
  // one moves back to the button that confirms.
  await page.getByRole('button', { name: 'Delete' }).focus()
  await press(page, 'Enter', 'Enter')
  expect(await valueOf('note')).toContain('mine')
  await page.getByRole('button', { name: 'Delete' }).focus()
  await press(page, 'Enter', 'Shift+Tab', 'Enter')
  await page.getByText('Deleted.').waitFor()
  expect(await valueOf('note')).toBe('')
})

test('the old value is never shown as “Saved”, however slowly the new one loads', async () => {
  const page = await open()
  await put('slow', 'old')

  await page.getByLabel('Prefix').fill('slow')
  await page.getByRole('link', { name: 'slow' }).click()
  await page.getByRole('button', { name: 'Edit' }).click()
  // From now on, delay every read of the page.
  await page.route(/kv\/range/, async (route) => {
    await new Promise((resolve) => setTimeout(resolve, 500))
    await route.continue()
  })

  await page.getByRole('textbox', { name: 'Value' }).fill('new')
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByText('Saved.').waitFor()
  expect(await page.locator('.entry pre').first().textContent()).toBe('new')
})

test('a folder with more than 200 keys stays up to date, and a search looks inside names', async () => {
  // Create the 300 keys many/s100 to many/s399.
  for (const hundred of [1, 2, 3]) {
    const success = Array.from({ length: 100 }, (_, i) => ({
      requestPut: { key: base64(`many/s${100 * hundred + i}`) },
    }))
    await cluster.ask(1, 'KV/Txn', { success })
  }

  const page = await open({ path: 'keys?prefix=many/' })
  await page.getByRole('button', { name: 'Show more' }).click()
  await page.getByRole('link', { name: 's399' }).waitFor()

  for (const key of ['many/s103', 'many/s398']) await cluster.ask(1, 'KV/DeleteRange', { key: base64(key) })
  await page.getByText('298 keys').waitFor()
  expect(await page.locator('.rows a').count()).toBe(298)

  // The search ignores case, and finds s250 to s259. The open key survives a reload.
  await page.getByRole('button', { name: 'Up' }).click()
  await page.getByLabel('Name contains').fill('S25')
  await page.getByText(/^10 matches/).waitFor()
  await page.getByRole('link', { name: 'many/s257' }).click()
  await page.reload()
  await page.getByRole('heading', { name: 'many/s257' }).waitFor()
})

test('an unsaved edit survives a visit to another key and another view', async () => {
  for (const key of ['draft/one', 'draft/two']) await put(key, '1')
  const page = await open({ path: 'keys?key=draft/one' })

  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'Value' }).fill('unsaved')

  await page.getByRole('link', { name: 'two' }).click()
  await page.getByRole('link', { name: 'Alarms' }).click()
  await page.getByText('No alarm is active.').waitFor()

  await page.getByRole('link', { name: 'draft/one' }).click()
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByText('Saved.').waitFor()
  expect(await valueOf('draft/one')).toBe('unsaved')
})

test('the history shows every changed line, and restores an old value or a deleted key', async () => {
  /** 80 numbered lines. Every tenth begins with `mark`, so two such texts differ in eight lines. */
  const text = (mark: string): string =>
    Array.from({ length: 80 }, (_, i) => `${i % 10 === 0 ? mark : 'line'} ${i}`).join('\n')
  for (const mark of ['old', hostile]) await put('lines', text(mark))
  const page = await open({ path: 'keys?key=lines' })

  const added = page.locator('.diff').first().locator('.added')
  await added.first().waitFor()
  expect(await added.allTextContents()).toEqual(Array.from({ length: 8 }, (_, i) => `+ ${hostile} ${10 * i}\n`))

  const restore = async (): Promise<void> => {
    await page.getByRole('button', { name: 'Restore', exact: true }).first().click()
    await page.getByRole('button', { name: 'Restore this value' }).click()
  }
  await restore()
  await page.getByText('Version 3', { exact: true }).waitFor()
  expect(await valueOf('lines')).toBe(text('old'))

  // A deleted key can be restored from a revision at which it existed.
  const deletion = (await cluster.ask(1, 'KV/DeleteRange', { key: base64('lines') })) as {
    header: { revision: string }
  }
  const revisionBeforeDeletion = Number(deletion.header.revision) - 1
  await page.reload()
  await page.getByLabel('enter a revision').fill(String(revisionBeforeDeletion))
  await page.getByRole('button', { name: 'Show history' }).click()
  await restore()
  await page.getByText('Restored.').waitFor()
  expect(await valueOf('lines')).toBe(text('old'))
})

test('the views for leases, load, backups and users fit on a phone, and show names as text', async () => {
  await cluster.ask(1, 'Lease/LeaseGrant', { TTL: 600, ID: 0xff })
  // A key that ends with its lease's ID in hexadecimal is shown as a lock.
  await cluster.ask(1, 'KV/Put', { key: base64(`${hostile}/ff`), value: base64(hostile), lease: 0xff })
  await cluster.ask(1, 'Auth/RoleAdd', { name: hostile })
  const page = await open({ screen: phone, path: 'leases' })

  await page.getByRole('table', { name: 'Locks' }).getByText(hostile, { exact: true }).waitFor()
  await page.getByRole('link', { name: 'Load' }).click()
  await page.getByRole('table', { name: 'Largest prefixes' }).getByText('services/').first().waitFor()
  await page.getByLabel('Group by').selectOption('Method')
  await page.getByRole('table', { name: 'Requests' }).getByText('Maintenance/Load').waitFor()
  await page.getByRole('link', { name: 'Backups' }).click()
  await page.getByText('m1 saves no scheduled backups').waitFor()
  await page.getByRole('link', { name: 'Users' }).click()
  await page.getByText(hostile).waitFor()
  expect(await page.locator('main img').count()).toBe(0)
})

test('a page from another origin cannot read the console', async () => {
  const page = await browser.newPage()
  onTestFinished(async () => page.close())
  // Another port is another origin.
  await page.goto(`${cluster.member(2).url}/health`)

  const got = await page.evaluate(async (url) => {
    const asked = [fetch(`${url}/console/api/cluster`, { method: 'POST', body: '{}' }), fetch(`${url}/console/`)]
    return (await Promise.allSettled(asked)).map(({ status }) => status)
  }, cluster.member(1).url)

  expect(got).toEqual(['rejected', 'rejected'])
})

describe('with authentication', () => {
  /** Makes a call of the Auth service as root. */
  async function asRoot(method: string, request: Json): Promise<void> {
    const { client } = cluster.member(1)
    const { token } = (await client.call('Auth/Authenticate', { name: 'root', password: 'secret' })) as {
      token: string
    }
    await client.call(`Auth/${method}`, request, { token })
  }

  /** Adds a user, with a role of the same name that may read these ranges. A range without an end is one key. */
  async function addUser(name: string, ...ranges: (readonly [key: string, end?: string])[]): Promise<void> {
    const { client } = cluster.member(1)
    await client.call('Auth/RoleAdd', { name })
    await client.call('Auth/UserAdd', { name, password: 'secret' })
    await client.call('Auth/UserGrantRole', { user: name, role: name })
    for (const [key, end = ''] of ranges) {
      const perm = { permType: 'READ', key: base64(key), rangeEnd: base64(end) }
      await client.call('Auth/RoleGrantPermission', { name, perm })
    }
  }

  /** Enables authentication until the test ends, because the other tests share the cluster. */
  async function enableAuthentication(): Promise<void> {
    await cluster.member(1).client.call('Auth/AuthEnable', {})
    onTestFinished(async () => asRoot('AuthDisable', {}))
  }

  async function logIn(page: Page, name: string, password = 'secret'): Promise<void> {
    await page.getByLabel('User').fill(name)
    await page.getByLabel('Password').fill(password)
    await page.getByRole('button', { name: 'Log in' }).click()
  }

  beforeAll(async () => addUser('root'))

  test('a reader sees only the permitted keys', async () => {
    await addUser('reader', ['services/', 'services0'])
    await enableAuthentication()

    // The page asks for a login, and then offers only what the reader may do.
    const page = await open({ screen: phone, allowsRefusals: true, path: 'keys?prefix=other/' })
    await logIn(page, 'reader', 'wrong')
    await page.getByText('The user name or password is wrong.').waitFor()

    await logIn(page, 'reader')
    await page.getByText('You may not read this prefix. You may read:').waitFor()
    await page.getByRole('link', { name: 'services/' }).click()
    await page.getByRole('link', { name: 'billing/' }).waitFor()
    await page.getByLabel('Prefix').fill('services/billing/staging/')
    await page.getByRole('link', { name: 'config' }).click()
    await page.getByText('You may read this key, but not change it.').waitFor()
    expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0)

    await page.getByRole('link', { name: 'Users' }).click()
    await page.getByText('This view requires the root role.').waitFor()

    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByText('Log in to see this cluster').waitFor()
  })

  test('the keys of granted ranges can be listed and searched', async () => {
    for (const key of ['r/0', 'r/b', 'r/m/1', 'r/y', 'r/z', 'single', 'single2']) await put(key, '')
    await addUser('ranger', ['r/a', 'r/n'], ['r/c', 'r/z'], ['single'])
    await enableAuthentication()
    const page = await open({ allowsRefusals: true })
    const rows = page.locator('.rows a')

    await logIn(page, 'ranger')
    await page.getByText('4 keys that you may read').waitFor()
    expect(await rows.allTextContents()).toEqual(['r/', 'single'])

    await page.getByLabel('Name contains').fill('/m')
    await page.getByText('1 match in 4 keys').waitFor()
    expect(await rows.allTextContents()).toEqual(['r/m/1'])

    await page.getByLabel('Name contains').fill('')
    await page.getByRole('link', { name: 'r/', exact: true }).click()
    await page.getByText('3 keys that you may read').waitFor()
    expect(await rows.allTextContents()).toEqual(['b', 'm/', 'y'])
  })

  test('the page follows a change of permissions without any write to the store', async () => {
    for (const value of ['first secret', 'second secret']) await put('vault/key', value)
    await addUser('guest', ['vault/', 'vault0'])
    await enableAuthentication()
    const page = await open({ allowsRefusals: true, path: 'keys?key=vault/key' })
    await logIn(page, 'guest')
    await page.getByText('first secret').first().waitFor()
    await page.getByText('You may read this key').waitFor()

    const range = { key: base64('vault/'), rangeEnd: base64('vault0') }
    await asRoot('RoleRevokePermission', { role: 'guest', ...range })
    await page.getByText('The key cannot be read: permission denied.').waitFor()
    await page.getByText('You may not read this prefix.').waitFor()
    expect(await page.locator('main').textContent()).not.toMatch(/secret|You may read|Version|Download/)

    await asRoot('RoleGrantPermission', { name: 'guest', perm: { permType: 'READWRITE', ...range } })
    await page.getByRole('link', { name: 'key', exact: true }).waitFor()
    await page.getByRole('button', { name: 'Edit' }).click()

    // An edit in progress goes from the screen too, and can be discarded.
    await page.getByRole('textbox', { name: 'Value' }).fill('third secret')
    await asRoot('RoleRevokePermission', { role: 'guest', ...range })
    await page.getByRole('textbox', { name: 'Value' }).waitFor({ state: 'detached' })
    await page.getByRole('button', { name: 'Discard my changes' }).click()
    await page.getByRole('button', { name: 'Discard my changes' }).waitFor({ state: 'detached' })
  })

  test('logging out clears the page while the member is down, and a late response does not bring it back', async () => {
    await put('hidden', 'a secret')
    await enableAuthentication()
    const page = await open({ allowsRefusals: true, path: 'keys?key=hidden' })
    await logIn(page, 'root')
    await page.getByText('a secret').waitFor()

    // The member answers no more requests, except for one that it has received before the user logs out.
    const lateRequest = Promise.withResolvers<Route>()
    await page.route(/api\//, () => undefined)
    await page.route(/api\/cluster/, lateRequest.resolve, { times: 1 })
    const route = await lateRequest.promise

    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByText('Log in to see this cluster').waitFor()
    expect(await page.locator('body').textContent()).not.toMatch(/secret|hidden|root/)
    expect(page.url()).not.toContain('hidden')

    // A page that took the late report would remove the form, and lose this input.
    await page.getByLabel('User').fill('next')
    await route.continue()
    await page.getByText('No connection').waitFor()
    expect(await page.getByRole('button', { name: 'Log out' }).count()).toBe(0)
    expect(await page.getByLabel('User').inputValue()).toBe('next')
  })

  test('an edit from before authentication was enabled is not shown to a user', async () => {
    await put('forbidden', 'value')
    await addUser('latecomer')
    const page = await open({ allowsRefusals: true, path: 'keys?key=forbidden' })
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByRole('textbox', { name: 'Value' }).fill('edited')
    await page.getByRole('link', { name: 'Alarms' }).click()
    await page.getByText('Unsaved changes').waitFor()

    await enableAuthentication()
    await logIn(page, 'latecomer')

    await page.getByText('No alarm is active.').waitFor()
    expect(await page.locator('main').textContent()).not.toMatch(/Unsaved|forbidden/)
  })
})

test('one dead member of three is a warning, and two are an outage, in color, title and icon', async () => {
  const dead = await cluster.leader()
  const [secondDead = 0, survivor = 0] = [1, 2, 3].filter((number) => number !== dead)
  const restart = async (): Promise<void> => {
    await Promise.all(cluster.members.filter(({ running }) => !running).map(async (member) => member.start()))
  }
  onTestFinished(restart)

  // One member is down.
  await cluster.member(dead).stop()
  // A member serves its own copy in an outage only if it has caught up once. A write through it ensures that.
  await cluster.until(async () => 'header' in (await cluster.ask(survivor, 'KV/Put', { key: base64('caught-up') })))

  // The new leader's page shows the dead member, and the lag and release of the remaining follower.
  const member = await cluster.leader()
  const leaderPage = await open({ screen: phone, member, allowsRefusals: true, path: 'cluster' })
  await leaderPage.locator('tr.unreachable').waitFor()
  await leaderPage.locator('tr.follower').getByText('0 entries', { exact: true }).waitFor()
  await leaderPage.locator('tr.follower').getByText(synodVersion(), { exact: true }).waitFor()

  const page = await open({ member: survivor, allowsRefusals: true, path: 'cluster' })
  const expectLevel = async (level: string, headline: string, title: string): Promise<void> => {
    await page.locator(`.banner.${level}`).getByRole('heading', { name: headline }).waitFor()
    await page.locator(`link[rel=icon][href*="/${level}-"]`).waitFor({ state: 'attached' })
    await cluster.until(async () => (await page.title()).startsWith(title))
  }
  await expectLevel('warning', `m${dead} is unreachable`, 'Warning: ')

  // Two are down, and keys can still be read from the survivor's own copy.
  await cluster.member(secondDead).stop()
  await expectLevel('outage', 'No quorum: writes fail', 'OUTAGE: No quorum')
  await page.getByRole('link', { name: 'Keys' }).click()
  await page.getByRole('link', { name: 'caught-up' }).waitFor()

  // The member that serves the page is down too.
  await cluster.member(survivor).stop()
  await expectLevel('outage', `No connection to m${survivor}`, 'OUTAGE: No connection')

  await restart()
  await expectLevel('ok', 'All 3 members are up', `m${survivor}`)
})
