export * from '@synod/server/testing'
