import type { StackAdapter } from '../adapter.js';

const BROKER = 'aedes:Aedes';

/**
 * MQTT.js, and Aedes, a broker within the service. Facts on this from its typings (`types/instance.d.ts`).
 * @see https://github.com/mqttjs/MQTT.js#api
 */
const mqtt = {
  name: 'mqtt',
  enablers: ['mqtt', 'async-mqtt', 'aedes'],
  aliases: {
    'aedes:Server': BROKER,
    'mqtt:Client': 'mqtt:MqttClient',
    'async-mqtt:AsyncMqttClient': 'mqtt:MqttClient',
    'async-mqtt:AsyncClient': 'mqtt:MqttClient',
  },
  functions: {
    'aedes:default': BROKER,
    'aedes:*': BROKER,
    'aedes:createBroker': BROKER,
    'aedes:Aedes.createBroker': BROKER,
    'mqtt:connect': 'mqtt:MqttClient',
    'mqtt:connectAsync': 'mqtt:MqttClient',
    'async-mqtt:connect': 'mqtt:MqttClient',
    'async-mqtt:connectAsync': 'mqtt:MqttClient',
  },
  effects: [
    {
      effect: 'publish',
      on: ['mqtt:MqttClient'],
      call: ['publish', 'publishAsync'],
      bus: 'mqtt',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [BROKER],
      call: ['publish'],
      bus: 'mqtt',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'payload' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['mqtt:MqttClient'],
      call: ['on'],
      events: ['message'],
      bus: 'mqtt',
      destination: [],
      callback: [1],
    },
    { by: 'call', on: [BROKER], call: ['subscribe'], bus: 'mqtt', destination: [0], callback: [1] },
  ],
} satisfies StackAdapter;

export default mqtt;
