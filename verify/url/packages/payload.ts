import assert from 'node:assert/strict'
import { getPayload } from 'payload'
import { column, type Scenario } from '../scenario.ts'
import { blogConfig } from './payload-config.ts'

const ada = { email: 'ada@example.com', password: 'only for this check' }

export const scenario: Scenario = async (site, check) => {
  const { url, authToken } = site
  const config = blogConfig({ client: { url, authToken } })

  // Outside production, it pushes its schema as it opens.
  const payload = await getPayload({ config, key: url })

  await check('a user signs up and logs in', async () => {
    await payload.create({ collection: 'users', data: ada })

    const { token } = await payload.login({ collection: 'users', data: ada })

    assert.ok(token !== undefined)
  })

  await check('a document is found by a nested field, with its relationship', async () => {
    await payload.create({ collection: 'posts', data: { title: 'Notes', author: 1, tags: [{ name: 'engines' }] } })

    const { docs } = await payload.find({ collection: 'posts', where: { 'tags.name': { equals: 'engines' } } })

    assert.equal(docs.length, 1)
    assert.equal(docs[0]?.['author'].email, ada.email)
  })

  await check('a draft is a new version', async () => {
    await payload.update({ collection: 'posts', id: 1, draft: true, data: { title: 'More notes' } })

    const { totalDocs } = await payload.findVersions({ collection: 'posts' })

    assert.equal(totalDocs, 2)
    assert.deepEqual(await column(site, 'SELECT title FROM posts'), ['Notes'])
  })

  await check('a duplicate is a ValidationError', async () => {
    const duplicate = payload.create({ collection: 'posts', data: { title: 'Notes' } })

    await assert.rejects(duplicate, { name: 'ValidationError' })
  })

  await check('concurrent requests succeed', async () => {
    const titles = Array.from({ length: 8 }, (_, index) => `Post ${index}`)

    await Promise.all(titles.map(async (title) => payload.create({ collection: 'posts', data: { title } })))

    assert.deepEqual(await column(site, "SELECT title FROM posts WHERE title LIKE 'Post %' ORDER BY title"), titles)
  })

  await check('a deletion cascades', async () => {
    await payload.delete({ collection: 'posts', id: 1 })

    assert.deepEqual(await column(site, 'SELECT name FROM posts_tags'), [])
  })

  await payload.destroy()
}
