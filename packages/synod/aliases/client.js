export * from '@synod/client'
