import type { StackAdapter } from '../adapter.js';

/**
 * Publishes by HTTP: to Dapr's sidecar. Any other request is a call of another service.
 * @see https://docs.dapr.io/reference/api/pubsub_api/
 */
const daprHttp = {
  name: 'dapr-http',
  enablers: ['axios', '@nestjs/axios'],
  types: {
    'axios:AxiosInstance': { members: {} },
    '@nestjs/axios:HttpService': { members: { axiosRef: 'axios:AxiosInstance' } },
  },
  aliases: { 'axios:AxiosStatic': 'axios:AxiosInstance', 'axios:Axios': 'axios:AxiosInstance' },
  functions: {
    'axios:create': 'axios:AxiosInstance',
    'axios:*.create': 'axios:AxiosInstance',
    'axios:default.create': 'axios:AxiosInstance',
  },
  effects: [
    {
      effect: 'publish',
      on: ['axios:AxiosInstance', 'axios:default', 'axios:*', '@nestjs/axios:HttpService'],
      call: ['post'],
      only: { argument: 0, matches: /\/v1\.0\/publish\// },
      bus: 'dapr',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
} satisfies StackAdapter;

export default daprHttp;
