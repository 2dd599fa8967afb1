import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { parseStoreUrl } from './store-url.ts'

test.each([
  { url: 's3://bucket', prefix: '' },
  { url: 's3://bucket/', prefix: '' },
  { url: 's3://bucket/shop/eu/', prefix: 'shop/eu/' },
  { url: 's3://bucket/a b+%20#@ü', prefix: 'a b+%20#@ü/' },
])('$url has the prefix $prefix', ({ url, prefix }) => {
  expect(parseStoreUrl(url)).toEqual({ kind: 's3', bucket: 'bucket', prefix })
})

test("a file URL's path is decoded", () => {
  const directory = resolve('my archive #1')

  expect(parseStoreUrl(pathToFileURL(directory).href)).toEqual({ kind: 'file', directory })
})

test.each([
  { url: '/mnt/archive', advice: 'file:///DIRECTORY' },
  { url: 'https://id:hunter2@host/bucket', advice: 's3://BUCKET/PREFIX' },
  { url: 'file:archive', advice: 'absolute path' },
  { url: 'file:///mnt/archive#1', advice: '%23' },
  { url: 'file:///mnt/100%', advice: '%25' },
  { url: 's3://id:hunter2/+@bucket/shop', advice: 'AWS_SECRET_ACCESS_KEY' },
  { url: 's3://bucket/shop?secret=hunter2', advice: 'no parameters' },
  { url: 's3://localhost:9000/bucket', advice: 'AWS_ENDPOINT_URL' },
  { url: 's3:///shop', advice: "bucket's name" },
  { url: 's3://bucket/a//b', advice: 'in its prefix' },
  { url: 's3://bucket/../other', advice: 'in its prefix' },
  { url: 's3://bucket/shop\n', advice: 'control characters' },
])('$url is rejected without being quoted', ({ url, advice }) => {
  expect(() => parseStoreUrl(url)).toThrow(advice)
  expect(() => parseStoreUrl(url)).toThrow(expect.objectContaining({ message: expect.not.stringContaining('hunter2') }))
})
