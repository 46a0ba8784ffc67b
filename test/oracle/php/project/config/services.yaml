services:
    _defaults: { autowire: true, autoconfigure: true }

    App\:
        resource: '../src/'
        exclude: '../src/{Entity,Message,Outbox,Kernel.php}'

    controllers:
        namespace: App\
        resource: '../src/*/Controller.php'
        public: true
