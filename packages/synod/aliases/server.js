export * from '@synod/server'
