import { expect, test } from 'vitest'
import { bucketUrlFrom, credentialsFrom } from './settings.ts'

test.each([
  { bucket: 'shop', environment: {}, url: 'https://shop.s3.us-east-1.amazonaws.com' },
  { bucket: 'a.b', environment: { AWS_DEFAULT_REGION: 'eu-west-1' }, url: 'https://s3.eu-west-1.amazonaws.com/a.b' },
  {
    bucket: 'shop',
    environment: { AWS_REGION: 'cn-north-1', AWS_DEFAULT_REGION: 'eu-west-1' },
    url: 'https://shop.s3.cn-north-1.amazonaws.com.cn',
  },
  {
    bucket: 'shop',
    environment: { AWS_ENDPOINT_URL: 'http://all:9000/', AWS_ENDPOINT_URL_S3: '' },
    url: 'http://all:9000/shop',
  },
  {
    bucket: 'shop',
    environment: { AWS_ENDPOINT_URL: 'http://all', AWS_ENDPOINT_URL_S3: 'https://own/storage' },
    url: 'https://own/storage/shop',
  },
])('finds the bucket at $url', ({ bucket, environment, url }) => {
  expect(bucketUrlFrom(environment, bucket, {})).toBe(url)
})

test.each([
  { name: 'AWS_ENDPOINT_URL', value: 'localhost:9000' },
  { name: 'AWS_ENDPOINT_URL_S3', value: 'https://id:secret@host' },
  { name: 'AWS_REGION', value: 'example.com/' },
])('rejects $name=$value', ({ name, value }) => {
  expect(() => bucketUrlFrom({ [name]: value }, 'shop', {})).toThrow(`${name} must`)
})

test.each([
  { options: { endpoint: 'https://own' }, url: 'https://own/shop' },
  { options: { endpoint: 'https://own:444/', forcePathStyle: false }, url: 'https://shop.own:444' },
  { options: { forcePathStyle: false }, url: 'http://shop.all' },
])('prefers the options to the environment, and finds the bucket at $url', ({ options, url }) => {
  expect(bucketUrlFrom({ AWS_ENDPOINT_URL: 'http://all' }, 'shop', options)).toBe(url)
})

test.each([
  { options: { endpoint: 'localhost:9000' }, message: 'archive.endpoint must' },
  { options: { region: 'eu west' }, message: 'archive.region must' },
  { options: { endpoint: 'http://127.0.0.1:9000', forcePathStyle: false }, message: 'must be a host name' },
])('rejects the options $options', ({ options, message }) => {
  expect(() => bucketUrlFrom({}, 'shop', options)).toThrow(message)
})

test('trims credentials, and takes an empty token for none', () => {
  const credentials = credentialsFrom({
    AWS_ACCESS_KEY_ID: 'id\n',
    AWS_SECRET_ACCESS_KEY: 's\n',
    AWS_SESSION_TOKEN: '',
  })

  expect(credentials).toEqual({ accessKeyId: 'id', secretAccessKey: 's', sessionToken: undefined })
})

test.each([{ AWS_SECRET_ACCESS_KEY: '' }, { AWS_ACCESS_KEY_ID: 'two\nlines' }, { AWS_SESSION_TOKEN: 'two\nlines' }])(
  'rejects the credentials %o',
  (wrong) => {
    const environment = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret', ...wrong }

    expect(() => credentialsFrom(environment)).toThrow(Object.keys(wrong).join())
  },
)
